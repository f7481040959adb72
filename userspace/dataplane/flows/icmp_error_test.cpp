// Tests how the poller forwards ICMP errors about flows, in both directions.
#include "dataplane/flows/icmp_test_frames.h"

#include <doctest/doctest.h>

using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

namespace {

// A flow from the client, and its packets as either side sees them.
struct Talk {
	explicit Talk(std::uint8_t protocol)
	{
		Bytes frame = bytes_of({.protocol = protocol});
		sent_inside = datagram_of(frame);
		REQUIRE(world.arrive(frame, inside_port).verdict == NW_VERDICT_forwarded_by_poller);
		sent_outside = datagram_of(frame);
		external_port = NW_HOST16(look(frame).packet.tuple.source_port_be);

		Frame reply{.source = server,
			    .destination = external,
			    .source_port = 53,
			    .destination_port = external_port,
			    .protocol = protocol,
			    .tcp_flags = NW_SEEN_SYN | NW_SEEN_ACK};
		if (protocol == NW_PROTOCOL_ICMP) {
			reply.icmp_type = NW_ICMP_ECHO_REPLY;
			reply.source_port = external_port;
		}
		frame = bytes_of(reply, outside_port);
		reply_outside = datagram_of(frame);
		REQUIRE(world.arrive(frame, outside_port).verdict == NW_VERDICT_forwarded_by_poller);
		reply_inside = datagram_of(frame);
	}

	World world;
	std::uint16_t external_port;
	Bytes sent_inside, sent_outside, reply_outside, reply_inside;
};

// Ignores the TTL and the header checksum.
Bytes comparable(Bytes datagram, std::size_t bytes)
{
	datagram.resize(std::min(bytes, datagram.size()));
	datagram[8] = datagram[10] = datagram[11] = 0;
	return datagram;
}

} // namespace

TEST_CASE("an error from outside reaches the client, about the packet as the client sent it")
{
	for (std::uint8_t protocol : {NW_PROTOCOL_UDP, NW_PROTOCOL_TCP, NW_PROTOCOL_ICMP})
		for (std::uint8_t type : {3, 11, 12})
			for (std::size_t quoted : {28, 548}) {
				CAPTURE(protocol);
				CAPTURE(quoted);
				Talk talk(protocol);
				Bytes error = error_about(talk.sent_outside, router, external, outside_port,
							  quoted, type);
				const Outcome outcome = talk.world.arrive(error, outside_port);
				REQUIRE(outcome.verdict == NW_VERDICT_forwarded_by_poller);
				CHECK(outcome.egress_port == inside_port);
				const Seen seen = look(error);
				CHECK(seen.checksums_hold);
				CHECK(seen.packet.ip->ttl == 63);
				CHECK(seen.packet.icmp_type == type);
				CHECK(seen.packet.tuple.source.word_be[3] == NW_BE32(router));
				CHECK(seen.packet.tuple.destination.word_be[3] == NW_BE32(client));
				const Bytes quote = quote_of(error);
				CHECK(comparable(quote, quoted) == comparable(talk.sent_inside, quoted));
				CHECK(checksum_of(quote.data(), NW_IPV4_MIN_BYTES) == 0);
			}
}

TEST_CASE("an error from inside reaches the server, from outside and about the packet that the server sent")
{
	constexpr std::uint32_t inside_router = client + 100;
	for (std::uint8_t protocol : {NW_PROTOCOL_UDP, NW_PROTOCOL_TCP, NW_PROTOCOL_ICMP})
		for (std::uint32_t speaker : {client, inside_router}) {
			CAPTURE(protocol);
			Talk talk(protocol);
			Bytes error = error_about(talk.reply_inside, speaker, server, inside_port);
			const Outcome outcome = talk.world.arrive(error, inside_port);
			REQUIRE(outcome.verdict == NW_VERDICT_forwarded_by_poller);
			CHECK(outcome.egress_port == outside_port);
			const Seen seen = look(error);
			CHECK(seen.checksums_hold);
			CHECK(seen.packet.tuple.source.word_be[3] == NW_BE32(external));
			CHECK(seen.packet.tuple.destination.word_be[3] == NW_BE32(server));
			CHECK(comparable(quote_of(error), 28) == comparable(talk.reply_outside, 28));
		}
}

TEST_CASE("without SNAT an error passes as it is")
{
	World world;
	world.config->snat_mode = NW_SNAT_NONE;
	world.config->own_address_count = 0;
	Bytes frame = bytes_of({});
	const Bytes sent = datagram_of(frame);
	REQUIRE(world.arrive(frame, inside_port).verdict == NW_VERDICT_forwarded_by_poller);
	Bytes error = error_about(sent, router, client, outside_port);
	const Bytes quote = quote_of(error);
	CHECK(world.arrive(error, outside_port).verdict == NW_VERDICT_forwarded_by_poller);
	CHECK(quote_of(error) == quote);
	CHECK(look(error).checksums_hold);
}

TEST_CASE("an error about no flow, or from the wrong side, is dropped")
{
	Talk talk(NW_PROTOCOL_UDP);
	const auto arrive = [&](Bytes error, std::uint8_t port) {
		return talk.world.arrive(error, port).verdict;
	};
	Bytes other = talk.sent_outside;
	other[NW_IPV4_MIN_BYTES + 1]++; // the source port
	CHECK(arrive(error_about(other, router, external, outside_port), outside_port) ==
	      NW_VERDICT_dropped_own_address);
	CHECK(arrive(error_about(talk.sent_inside, router, client, outside_port), outside_port) ==
	      NW_VERDICT_dropped_no_flow);
	CHECK(arrive(error_about(talk.sent_outside, client, external, inside_port), inside_port) ==
	      NW_VERDICT_dropped_wrong_side);
	CHECK(arrive(error_about(talk.sent_inside, client, server, inside_port), inside_port) ==
	      NW_VERDICT_dropped_icmp_type);
	CHECK(arrive(error_about(talk.sent_outside, router, external, outside_port, 28, 5), outside_port) ==
	      NW_VERDICT_dropped_own_address); // a redirect
}

TEST_CASE("an inconsistent error is dropped, but an unset checksum in the quoted header is accepted")
{
	Talk talk(NW_PROTOCOL_UDP);
	Bytes error = error_about(talk.sent_outside, router, external, outside_port);
	error.back() ^= 1;
	CHECK(talk.world.arrive(error, outside_port).verdict == NW_VERDICT_dropped_malformed);

	Bytes wrong = talk.sent_outside;
	wrong[10] ^= 1;
	error = error_about(wrong, router, external, outside_port);
	CHECK(talk.world.arrive(error, outside_port).verdict == NW_VERDICT_dropped_malformed);

	Bytes unfilled = talk.sent_outside;
	unfilled[10] = unfilled[11] = 0;
	error = error_about(unfilled, router, external, outside_port);
	CHECK(talk.world.arrive(error, outside_port).verdict == NW_VERDICT_forwarded_by_poller);
	CHECK(look(error).checksums_hold);
	CHECK(quote_of(error)[10] == 0);
}

TEST_CASE("an error needs no rule of its own, and ends with its flow when a newer policy denies that")
{
	Talk talk(NW_PROTOCOL_TCP);
	talk.world.deny();
	Bytes error = error_about(talk.sent_outside, router, external, outside_port);
	CHECK(talk.world.arrive(error, outside_port).verdict == NW_VERDICT_denied_by_rule);
	CHECK(talk.world.live_lines() == 0);
	error = error_about(talk.sent_outside, router, external, outside_port);
	CHECK(talk.world.arrive(error, outside_port).verdict == NW_VERDICT_dropped_own_address);
}
