// Tests IPv6 headers, fragments and errors in the poller.
#include "dataplane/flows/test_world.h"

#include "abi/families.h"
#include "base/address.h"
#include "path/options.h"

#include <doctest/doctest.h>

#include <bit>

using namespace neuwerk;
using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

namespace {

using Bytes = std::vector<std::uint8_t>;

constexpr const char *near = "fd00::2", *far = "2001:db8::7", *gateway = "fd00::1";
constexpr std::uint8_t udp = NW_PROTOCOL_UDP, options = NW_HEADER_DESTINATION;
constexpr std::size_t payload_at = NW_ETHERNET_BYTES + NW_IPV6_BYTES;

Bytes operator+(Bytes a, const Bytes &b)
{
	a.insert(a.end(), b.begin(), b.end());
	return a;
}

Bytes two(std::size_t number)
{
	return {static_cast<std::uint8_t>(number >> 8), static_cast<std::uint8_t>(number)};
}

Bytes bytes_of(const char *address)
{
	const Address::Bytes bytes = parse_address(address).value().bytes();
	return {bytes.begin(), bytes.end()};
}

Bytes packet(const char *from, const char *to, std::uint8_t next, const Bytes &payload,
	     std::uint8_t hops = 64)
{
	return Bytes{0x60, 0, 0, 0} + two(payload.size()) + Bytes{next, hops} + bytes_of(from) +
	       bytes_of(to) + payload;
}

Bytes datagram(std::uint16_t from = 40000, std::uint16_t to = 443, std::size_t data_bytes = 8)
{
	return two(from) + two(to) + two(8 + data_bytes) + two(1) + Bytes(data_bytes, 0x5a);
}

Bytes padding(std::uint8_t next)
{
	return {next, 0, 1, 4, 0, 0, 0, 0};
}

Bytes piece(std::uint8_t next, std::size_t offset_bytes, bool has_more, std::uint8_t identification = 7)
{
	return Bytes{next, 0} + two(offset_bytes | (has_more ? 1 : 0)) + Bytes{0, 0, 0, identification};
}

std::uint16_t sum_of(const Bytes &whole) // 0: the checksum of its ICMPv6 holds
{
	return checksum_of(&whole[8], whole.size() - 8, NW_PROTOCOL_ICMPV6 + whole.size() - NW_IPV6_BYTES);
}

Bytes too_big(const char *from, const char *to, const Bytes &quoted)
{
	Bytes whole = packet(from, to, NW_PROTOCOL_ICMPV6, Bytes{2, 0, 0, 0, 0, 0, 5, 0} + quoted);
	std::ranges::copy(two(sum_of(whole)), &whole[NW_IPV6_BYTES + 2]);
	return whole;
}

struct Gate : FixedHops {
	Gate()
	{
		world.nodes[1] = std::bit_cast<nw_policy_node>(nw_families{.root = world.active.root[1]});
		world.active.root[1] = NW_REF(NW_FIELD_FAMILIES, 0);
		world.hops[outside_hop].mtu_bytes = 1400;
		world.tracker = std::make_unique<Tracker>(
			DataplaneMemory{.config = world.config.get(),
					.active = &world.active,
					.nodes = world.nodes,
					.decisions = world.decisions,
					.lines = world.lines,
					.hops = world.hops,
					.ipv6 = &ipv6},
			*this, world.events, [] { return 4; }, world.now_ns);
	}
	Address source_towards(const Address &) override
	{
		return parse_address(gateway).value();
	}
	nw_verdict send(const Bytes &whole, std::uint8_t port = inside_port)
	{
		frame = Bytes{2, 0, 0, 0,    0,   static_cast<std::uint8_t>(port + 1), 2, 0, 0,
			      0, 1, 1, 0x86, 0xdd} +
			whole;
		outcome = world.arrive(frame, port);
		return outcome.verdict;
	}

	nw_ipv6_config ipv6{.is_enabled = 1};
	World world;
	Bytes frame;
	Outcome outcome{};
};

constexpr nw_verdict passes = NW_VERDICT_forwarded_by_poller;

} // namespace

TEST_CASE("IPv6 is routed beside SNAT, and nothing but answers comes in")
{
	Gate gate;
	const Bytes answer = packet(far, near, udp, datagram(443, 40000));
	CHECK(gate.send(answer, outside_port) == NW_VERDICT_dropped_no_flow);
	REQUIRE(gate.send(packet(near, far, udp, datagram())) == passes);
	CHECK(Bytes(gate.frame.begin() + NW_ETHERNET_BYTES, gate.frame.end()) ==
	      packet(near, far, udp, datagram(), 63));
	CHECK(gate.send(answer, outside_port) == passes);
	CHECK(gate.send(packet("2001:db9::7", near, udp, datagram(443, 40000)), outside_port) ==
	      NW_VERDICT_dropped_no_flow);
	gate.ipv6.is_enabled = 0;
	CHECK(gate.send(answer, outside_port) == NW_VERDICT_dropped_ipv6);
}

TEST_CASE("martian addresses are dropped, including those that would match an IPv4 flow")
{
	Gate gate;
	for (const char *bad : {"::", "::1", "::ffff:10.0.0.5", "ff02::1", "fe80::1", "febf::1"}) {
		CAPTURE(bad);
		CHECK(gate.send(packet(bad, far, udp, datagram())) == NW_VERDICT_dropped_martian);
		CHECK(gate.send(packet(near, bad, udp, datagram())) == NW_VERDICT_dropped_martian);
	}
	CHECK(gate.send(packet(near, "64:ff9b::198.51.100.7", udp, datagram())) == passes);
}

TEST_CASE("extension headers are walked to the ports, or end the packet")
{
	Bytes seven;
	for (int i = 0; i < 7; i++)
		seven = seven + padding(options);
	const struct {
		std::uint8_t next;
		Bytes payload;
		nw_verdict verdict;
	} rows[] = {
		{NW_HEADER_HOP_BY_HOP, padding(options) + padding(udp) + datagram(), passes},
		{options, seven + padding(udp) + datagram(), passes},
		{NW_HEADER_FRAGMENT, piece(udp, 0, false) + datagram(), passes},
		{options, seven + padding(options) + padding(udp) + datagram(),
		 NW_VERDICT_dropped_ip_options},
		{options, padding(NW_HEADER_HOP_BY_HOP) + padding(udp) + datagram(),
		 NW_VERDICT_dropped_ip_options},
		{NW_HEADER_ROUTING, padding(udp) + datagram(), NW_VERDICT_dropped_ip_options},
		{NW_HEADER_FRAGMENT, piece(NW_HEADER_FRAGMENT, 0, true) + piece(udp, 0, false) + datagram(),
		 NW_VERDICT_dropped_ip_options},
		{options, Bytes{udp, 9, 0, 0, 0, 0, 0, 0} + datagram(), NW_VERDICT_dropped_ip_options},
		{NW_HEADER_FRAGMENT, piece(options, 0, true) + padding(udp), NW_VERDICT_dropped_malformed},
		{NW_PROTOCOL_ICMP, Bytes{8, 0, 0, 0, 0, 0, 0, 0}, NW_VERDICT_dropped_protocol},
	};
	for (const auto &row : rows) {
		CAPTURE(&row - rows);
		Gate gate;
		CHECK(gate.send(packet(near, far, row.next, row.payload)) == row.verdict);
		CHECK(gate.send(packet(far, near, udp, datagram(443, 40000)), outside_port) ==
		      (row.verdict == passes ? passes : NW_VERDICT_dropped_no_flow));
	}
}

TEST_CASE("later fragments are handled like their first one, unless they overlap")
{
	Gate gate;
	const auto send = [&](const Bytes &payload) {
		return gate.send(packet(near, far, NW_HEADER_FRAGMENT, payload));
	};
	const Bytes whole = datagram(40000, 443, 24), head(whole.begin(), whole.begin() + 16), tail(16, 0x5a);
	CHECK(send(piece(udp, 16, false) + tail) == NW_VERDICT_dropped_fragment);
	CHECK(send(piece(udp, 0, true) + head) == passes);
	CHECK(send(piece(udp, 16, false, 8) + tail) == NW_VERDICT_dropped_fragment);
	CHECK(send(piece(udp, 16, false) + tail) == passes);
	CHECK(send(piece(options, 0, true) + padding(udp) + head) == passes);
	CHECK(send(piece(options, 8, false) + tail + tail) == NW_VERDICT_dropped_fragment_overlap);
}

TEST_CASE("a sender gets Packet Too Big and Time Exceeded errors")
{
	Gate gate;
	const auto error_for = [&](const Bytes &whole) {
		CHECK(gate.send(whole) != passes);
		gate.frame.resize(answer_bytes(gate.frame));
		write_answer(gate.frame, gate.outcome.answer);
		const Bytes answer(gate.frame.begin() + NW_ETHERNET_BYTES, gate.frame.end());
		CHECK(sum_of(answer) == 0);
		CHECK(answer.size() == std::min<std::size_t>(1280, 48 + whole.size()));
		CHECK(Bytes(&answer[8], &answer[40]) == bytes_of(gateway) + bytes_of(near));
		CHECK(std::equal(answer.begin() + 48, answer.end(), whole.begin()));
		return Bytes{answer[40], answer[41], answer[46], answer[47]};
	};
	CHECK(error_for(packet(near, far, udp, datagram(1, 2, 1353))) == Bytes{2, 0} + two(1400));
	CHECK(error_for(packet(near, far, udp, datagram(1, 2, 3), 1)) == Bytes{3, 0, 0, 0});
	CHECK(gate.send(packet(near, far, udp, datagram(1, 2, 1352))) == passes);
}

TEST_CASE("an error about a packet of a flow passes with that flow")
{
	Gate gate;
	const Bytes sent = packet(near, far, udp, datagram()), error = too_big("2001:db8::1", near, sent);
	CHECK(gate.send(error, outside_port) == NW_VERDICT_dropped_no_flow);
	REQUIRE(gate.send(sent) == passes);
	CHECK(gate.send(error, outside_port) == passes);
	const Bytes first = packet(near, far, NW_HEADER_FRAGMENT, piece(udp, 0, true) + datagram());
	CHECK(gate.send(too_big("2001:db8::1", near, first), outside_port) == passes);
	CHECK(gate.send(too_big("2001:db8::1", "fd00::3", sent), outside_port) == NW_VERDICT_dropped_no_flow);
	Bytes broken = error;
	broken.back()++;
	CHECK(gate.send(broken, outside_port) == NW_VERDICT_dropped_malformed);
}

TEST_CASE("the MSS of an IPv6 SYN is clamped to 60 bytes below the path MTU")
{
	Gate gate;
	const Bytes syn = two(40000) + two(443) + Bytes(8, 0) +
			  Bytes{0x60, NW_SEEN_SYN, 0, 0, 0, 1, 0, 0, 2, 4} + two(1440);
	REQUIRE(gate.send(packet(near, far, NW_PROTOCOL_TCP, syn)) == passes);
	CHECK(Bytes(gate.frame.begin() + payload_at + 22, gate.frame.end()) == two(1340));
}
