// Tests IPv4 fragmentation by reassembling its output.
#include "dataplane/flows/fragmenter.h"

#include "dataplane/flows/icmp_test_frames.h"

#include <doctest/doctest.h>

using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

namespace {

std::vector<Bytes> split(Bytes frame, std::uint16_t piece_bytes)
{
	const Pieces pieces(frame, piece_bytes);
	std::vector<Bytes> made(pieces.count());
	for (std::size_t i = made.size(); i-- > 0;) {
		made[i].resize(pieces.frame_bytes(i));
		pieces.write(i, i == 0 ? std::span(frame).first(made[0].size()) : std::span(made[i]));
	}
	std::copy_n(frame.begin(), made[0].size(), made[0].begin()); // the first one was written in place
	return made;
}

std::uint16_t fragment_field(const Bytes &frame)
{
	return static_cast<std::uint16_t>(frame[NW_ETHERNET_BYTES + 6] << 8 | frame[NW_ETHERNET_BYTES + 7]);
}

} // namespace

TEST_CASE("the fragments fit, follow each other and make up the datagram")
{
	Bytes whole = bytes_of({.payload_bytes = 1872});
	for (std::size_t i = 50; i < whole.size(); i++)
		whole[i] = static_cast<std::uint8_t>(i * 7);
	for (const std::uint16_t piece_bytes : {1899, 1492, 1400, 576, 68}) {
		CAPTURE(piece_bytes);
		const auto pieces = split(whole, piece_bytes);
		CHECK(pieces.size() <= piece_limit);
		Bytes data;
		for (const Bytes &piece : pieces) {
			CHECK(piece.size() <= std::size_t{NW_ETHERNET_BYTES} + piece_bytes);
			CHECK((fragment_field(piece) & NW_FRAGMENT_OFFSET) * 8u == data.size());
			CHECK(((fragment_field(piece) & NW_FRAGMENT_MORE) != 0) ==
			      (&piece != &pieces.back()));
			CHECK(checksum_of(piece.data() + NW_ETHERNET_BYTES, NW_IPV4_MIN_BYTES) == 0);
			data.insert(data.end(), piece.begin() + 34, piece.end());
		}
		CHECK(data == Bytes(whole.begin() + 34, whole.end()));
	}
}

TEST_CASE("a fragment that is split again keeps its offset and its More Fragments flag")
{
	Bytes whole = bytes_of({.payload_bytes = 1472});
	whole[NW_ETHERNET_BYTES + 6] = 0x20; // more, at 8 * 100
	whole[NW_ETHERNET_BYTES + 7] = 100;
	const auto pieces = split(whole, 1000);
	REQUIRE(pieces.size() == 2);
	CHECK(fragment_field(pieces[0]) == (0x2000 | 100));
	CHECK(fragment_field(pieces[1]) == (0x2000 | (100 + 976 / 8)));
}

TEST_CASE("a datagram that exceeds the MTU of its route is split unless its sender forbids it")
{
	World world;
	world.hops[outside_hop].mtu_bytes = 1400;
	Bytes frame = bytes_of({.payload_bytes = 1472});
	Outcome outcome = world.arrive(frame, inside_port); // the first packet of a flow
	CHECK(outcome.verdict == NW_VERDICT_forwarded_by_poller);
	CHECK(outcome.piece_bytes == 1400);
	CHECK(look(frame).packet.tuple.source.word_be[3] == NW_BE32(external));
	frame = bytes_of({.payload_bytes = 1372});
	outcome = world.arrive(frame, inside_port);
	CHECK(outcome.verdict == NW_VERDICT_forwarded_by_poller);
	CHECK(outcome.piece_bytes == 0);
	frame = with_fragment_field(bytes_of({.payload_bytes = 1472}), dont_fragment);
	CHECK(world.arrive(frame, inside_port).verdict == NW_VERDICT_dropped_too_big);
}
