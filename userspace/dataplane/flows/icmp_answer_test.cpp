// Tests which dropped packets get an ICMP error, and the content of that error.
#include "dataplane/flows/icmp_answer.h"

#include "dataplane/flows/icmp_test_frames.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

namespace {

constexpr std::uint32_t gateway = 0x0a000001; // the appliance's inside address

struct SpeakingHops : NextHops {
	std::uint16_t resolve(const Address &address) override
	{
		return address.to_ipv4() >> 24 == 10 ? inside_hop : outside_hop;
	}
	bool hold(std::uint16_t) override
	{
		return true;
	}
	void release(std::uint16_t) override {}
	Address source_towards(const Address &address) override
	{
		return ipv4(address.to_ipv4() >> 24 == 10 ? gateway : external);
	}
};

struct Gate {
	Gate()
	{
		world.config->own_address_count = 2;
		world.config->own_address_be[1] = NW_BE32(gateway);
		world.hops[outside_hop].mtu_bytes = 1492;
		world.tracker = std::make_unique<Tracker>(
			DataplaneMemory{world.config.get(), &world.active, world.nodes, world.decisions,
					world.lines, world.hops},
			hops, world.events, [] { return 4; }, world.now_ns);
	}
	World world;
	SpeakingHops hops;
};

} // namespace

TEST_CASE("the sender of a dropped packet gets an ICMP error from the local address that faces it")
{
	const struct {
		const char *what;
		Frame frame;
		nw_verdict verdict;
		IcmpError answer;
	} rows[] = {
		{"a time to live that ends here",
		 {.ttl = 1},
		 NW_VERDICT_dropped_ttl,
		 {.type = 11, .source = ipv4(gateway)}},
		{"larger than the way out",
		 {.payload_bytes = 1472},
		 NW_VERDICT_dropped_too_big,
		 {.type = 3, .code = 4, .mtu_bytes = 1492, .source = ipv4(gateway)}},
		{"a port of ours that nobody serves",
		 {.destination = gateway, .destination_port = 33434},
		 NW_VERDICT_dropped_own_address,
		 {.type = 3, .code = 3, .source = ipv4(gateway)}},
		{"the same, of the outside address",
		 {.destination = external, .destination_port = 33434},
		 NW_VERDICT_dropped_own_address,
		 {.type = 3, .code = 3, .source = ipv4(external)}},
	};
	for (const auto &row : rows) {
		CAPTURE(row.what);
		Gate gate;
		Bytes frame = with_fragment_field(bytes_of(row.frame), dont_fragment);
		const Bytes sent = frame;
		const Outcome outcome = gate.world.arrive(frame, inside_port);
		REQUIRE(outcome.verdict == row.verdict);
		CHECK(outcome.answer.type == row.answer.type);
		CHECK(outcome.answer.code == row.answer.code);
		CHECK(outcome.answer.mtu_bytes == row.answer.mtu_bytes);
		CHECK(outcome.answer.source == row.answer.source);
		CHECK(frame == sent); // the answer quotes it as it came
		CHECK(gate.world.used_lines() == 0);

		frame.resize(answer_bytes(frame));
		write_answer(frame, outcome.answer);
		CHECK(frame.size() <= NW_ETHERNET_BYTES + 576);
		CHECK(std::equal(frame.begin(), frame.begin() + 6, sent.begin() + 6));
		CHECK(std::equal(frame.begin() + 6, frame.begin() + 12, sent.begin()));
		const Seen seen = look(frame);
		CHECK(seen.checksums_hold);
		CHECK(seen.packet.tuple.destination.word_be[3] == NW_BE32(client));
		CHECK(seen.packet.tuple.source.word_be[3] == NW_BE32(row.answer.source.to_ipv4()));
		CHECK(NW_HOST16(seen.packet.icmp->sequence_be) == row.answer.mtu_bytes);
		const Bytes quote = quote_of(frame);
		CHECK(quote.size() >= 28);
		CHECK(std::equal(quote.begin(), quote.end(), sent.begin() + NW_ETHERNET_BYTES));
	}
}

TEST_CASE("a packet of a known flow is answered like a first one, in both directions")
{
	Gate gate;
	Bytes frame = bytes_of({});
	REQUIRE(gate.world.arrive(frame, inside_port).verdict == NW_VERDICT_forwarded_by_poller);
	frame = with_fragment_field(bytes_of({.payload_bytes = 1472}), dont_fragment);
	Outcome outcome = gate.world.arrive(frame, inside_port);
	CHECK(outcome.verdict == NW_VERDICT_dropped_too_big);
	CHECK(outcome.answer.mtu_bytes == 1492);

	gate.world.hops[inside_hop].mtu_bytes = 1400;
	const Frame reply{.source = server,
			  .destination = external,
			  .source_port = 53,
			  .destination_port = 40000,
			  .payload_bytes = 1400};
	frame = with_fragment_field(bytes_of(reply, outside_port), dont_fragment);
	outcome = gate.world.arrive(frame, outside_port);
	CHECK(outcome.verdict == NW_VERDICT_dropped_too_big);
	CHECK(outcome.answer.mtu_bytes == 1400);
	CHECK(outcome.answer.source == ipv4(external));
}

TEST_CASE("no ICMP error is sent for an error, a later fragment, an outside probe or a policy denial")
{
	const auto answer = [](Gate &gate, Bytes frame, std::uint8_t port, nw_verdict verdict) {
		const Outcome outcome = gate.world.arrive(frame, port);
		CHECK(outcome.verdict == verdict);
		return outcome.answer.type;
	};
	Gate gate;
	Bytes frame = bytes_of({});
	REQUIRE(gate.world.arrive(frame, inside_port).verdict == NW_VERDICT_forwarded_by_poller);
	Bytes error = error_about(datagram_of(frame), router, external, outside_port);
	error[NW_ETHERNET_BYTES + 8] = 1; // ttl
	CHECK(answer(gate, with_fragment_field(error, 0), outside_port, NW_VERDICT_dropped_ttl) == 0);

	const Bytes last_hop = bytes_of({.ttl = 1, .payload_bytes = 8});
	CHECK(answer(gate, with_fragment_field(last_hop, NW_FRAGMENT_MORE), inside_port,
		     NW_VERDICT_dropped_ttl) == 11);
	CHECK(answer(gate, with_fragment_field(last_hop, 2), inside_port, NW_VERDICT_dropped_ttl) == 0);
	CHECK(answer(gate,
		     bytes_of({.source = server, .destination = external, .destination_port = 9},
			      outside_port),
		     outside_port, NW_VERDICT_dropped_own_address) == 0);
	CHECK(answer(gate, bytes_of({.destination = gateway, .protocol = NW_PROTOCOL_TCP}), inside_port,
		     NW_VERDICT_dropped_own_address) == 0);
	gate.world.deny();
	CHECK(answer(gate, bytes_of({.source_port = 7, .ttl = 1}), inside_port, NW_VERDICT_denied_by_rule) ==
	      0);
}

TEST_CASE("on a port that serves both sides, the policy determines which sources are inside")
{
	Gate gate;
	gate.world.config->port[inside_port].side = NW_SIDE_BOTH;
	const Frame probe{.destination = external, .destination_port = 33434};
	Bytes frame = bytes_of(probe);
	CHECK(gate.world.arrive(frame, inside_port).answer.type == 3);
	gate.world.decisions[(gate.world.active.generation & 1) * 2UL].verdict =
		NW_VERDICT_dropped_external_source;
	CHECK(gate.world.arrive(frame, inside_port).answer.type == 0);
}

TEST_CASE("a flood is answered with a thousand errors a second, and a few more at its beginning")
{
	Gate gate;
	int answers = 0;
	for (int i = 0; i < 20'000; i++) { // for two seconds
		gate.world.now_ns += 100'000;
		Bytes frame = bytes_of({.ttl = 1});
		answers += gate.world.arrive(frame, inside_port).answer.type == 11;
	}
	CHECK(answers >= 2'000);
	CHECK(answers <= 2'201);
}
