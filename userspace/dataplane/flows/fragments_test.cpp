// Checks that fragmented datagrams pass intact, and that no fragment of a denied one passes.
#include "dataplane/flows/fragments.h"
#include "dataplane/flows/test_world.h"

#include "path/checksum.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <random>
#include <string>
#include <tuple>

namespace {

using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

using Bytes = std::vector<std::uint8_t>;

// Bytes [begin, end) behind the IP header of a whole frame, as a fragment of its own.
Bytes fragment_of(const Bytes &whole, std::uint16_t identification, std::size_t begin, std::size_t end)
{
	constexpr std::size_t headers = NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES;
	Bytes piece(whole.begin(), whole.begin() + headers);
	const bool has_more = headers + end < whole.size();
	piece.insert(piece.end(), whole.begin() + static_cast<long>(headers + begin),
		     whole.begin() + static_cast<long>(headers + end));
	auto *ip = reinterpret_cast<nw_wire_ipv4 *>(&piece[NW_ETHERNET_BYTES]);
	ip->total_bytes_be = NW_BE16(NW_IPV4_MIN_BYTES + end - begin);
	ip->identification_be = NW_BE16(identification);
	ip->fragment_be = NW_BE16(begin / 8 | (has_more ? NW_FRAGMENT_MORE : 0));
	ip->checksum_be = 0;
	ip->checksum_be = NW_BE16(checksum_of(&piece[NW_ETHERNET_BYTES], NW_IPV4_MIN_BYTES));
	return piece;
}

std::string name_of(nw_verdict verdict)
{
	return verdict == NW_VERDICT_forwarded_by_poller        ? "forwarded"
	       : verdict == NW_VERDICT_dropped_fragment         ? "unmatched"
	       : verdict == NW_VERDICT_dropped_fragment_overlap ? "overlap"
	       : verdict == NW_VERDICT_denied_by_rule           ? "denied"
	       : verdict == NW_VERDICT_dropped_malformed        ? "malformed"
								: "verdict " + std::to_string(verdict);
}

struct Sender {
	World world;
	Bytes whole = bytes_of({.payload_bytes = 3992}); // 4,000 behind the IP header
	std::uint16_t identification = 7;

	std::string send(std::size_t begin, std::size_t end)
	{
		Bytes piece = fragment_of(whole, identification, begin, end);
		return name_of(world.arrive(piece, inside_port).verdict);
	}
};

} // namespace

TEST_CASE("the fragments of a datagram are handled like its first fragment")
{
	Sender sender;
	CHECK(sender.send(0, 1480) == "forwarded");
	CHECK(sender.send(2960, 4000) == "forwarded");
	CHECK(sender.send(1480, 2960) == "forwarded");
	CHECK(sender.world.live_lines() == 2);
	CHECK_MESSAGE(sender.send(1480, 2960) == "unmatched",
		      "it was complete, so this belongs to another one");
}

TEST_CASE("a later fragment without a first one is unmatched, and so it is after two seconds of silence")
{
	Sender sender;
	CHECK(sender.send(1480, 2960) == "unmatched");
	CHECK(sender.send(0, 1480) == "forwarded");
	sender.world.now_ns += Fragments::timeout_ns;
	CHECK(sender.send(1480, 2960) == "forwarded");
	sender.world.now_ns += Fragments::timeout_ns + 1;
	CHECK(sender.send(2960, 4000) == "unmatched");
}

TEST_CASE("a duplicate fragment passes and does not invalidate its datagram")
{
	Sender sender;
	for (int i = 0; i < 2; i++) {
		CHECK(sender.send(0, 1480) == "forwarded");
		CHECK(sender.send(1480, 2960) == "forwarded");
	}
	CHECK(sender.send(2960, 4000) == "forwarded");
}

TEST_CASE("an identification may come again as soon as its datagram is complete")
{
	Sender sender;
	for (const std::uint16_t port : {53, 123}) {
		sender.whole = bytes_of({.destination_port = port, .payload_bytes = 2472});
		CHECK(sender.send(0, 1480) == "forwarded");
		CHECK(sender.send(1480, 2480) == "forwarded");
	}
	CHECK(sender.world.live_lines() == 4);
}

TEST_CASE("conflicting fragments invalidate their datagram")
{
	const struct {
		const char *what;
		std::size_t begin, end;
	} rows[] = {
		{"over the end of the first", 1472, 2960},
		{"inside the first: RFC 1858's way to other flags, RFC 3128's offset of 1", 8, 16},
		{"around another one", 1480, 4000},
		{"a first one of another size", 0, 1472},

	};
	for (const auto &row : rows) {
		CAPTURE(row.what);
		Sender sender;
		CHECK(sender.send(0, 1480) == "forwarded");
		CHECK(sender.send(2000, 2960) == "forwarded");
		CHECK(sender.send(row.begin, row.end) == "overlap");
		CHECK(sender.send(1480, 2000) == "overlap");
		CHECK(sender.send(0, 1480) == "overlap");
		sender.world.now_ns += Fragments::invalid_timeout_ns + 1;
		CHECK(sender.send(0, 1480) == "forwarded");
	}
}

TEST_CASE("two last fragments conflict, and so does a fragment beyond the end")
{
	for (const std::size_t size : {3000, 5000}) {
		Sender sender;
		CHECK(sender.send(0, 1480) == "forwarded");
		CHECK(sender.send(2960, 4000) == "forwarded");
		sender.whole = bytes_of({.payload_bytes = static_cast<std::uint16_t>(size - 8)});
		CHECK(sender.send(size == 3000 ? 1480 : 4000, size) == "overlap");
		CHECK(sender.send(1480, 2000) == "overlap");
	}
}

TEST_CASE("a second first fragment with another port does not bypass the policy")
{
	Sender sender;
	CHECK(sender.send(0, 1480) == "forwarded");
	sender.whole = bytes_of({.destination_port = 22, .payload_bytes = 3992});
	CHECK(sender.send(0, 1480) == "overlap");
	CHECK(sender.send(1480, 4000) == "overlap");
}

TEST_CASE("a policy denial of the first fragment applies to the others")
{
	for (const std::uint8_t protocol : {NW_PROTOCOL_UDP, NW_PROTOCOL_TCP, NW_PROTOCOL_ICMP}) {
		Sender sender;
		sender.whole = bytes_of({.protocol = protocol, .payload_bytes = 3992});
		sender.world.deny();
		CHECK(sender.send(1480, 2960) == "unmatched");
		CHECK(sender.send(0, 1480) == "denied");
		CHECK(sender.send(1480, 2960) == "denied");
		CHECK(sender.send(2960, 4000) == "denied");
	}
}

TEST_CASE("a malformed fragment is not tracked")
{
	Sender sender;
	CHECK(sender.send(0, 1479) == "malformed");
	CHECK(sender.send(1480, 1480) == "malformed");
	sender.whole.resize(NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES + 65'528 + 8);
	CHECK_MESSAGE(sender.send(65'528, 65'536) == "malformed", "beyond the largest datagram");
	CHECK(sender.send(0, 1480) == "forwarded");
}

TEST_CASE("a flood of one sender costs another one nothing")
{
	Sender sender;
	Fragments fragments(1);
	const auto handle = [&](Bytes piece) {
		nw_packet packet;
		REQUIRE(nw_parse({piece.data(), piece.data() + piece.size()},
				 sender.world.config->port[0].mac, 0,
				 &packet) == NW_VERDICT_dropped_fragment);
		return fragments.complete(packet, sender.world.now_ns);
	};
	const Bytes flood = bytes_of({.source = client + 1, .payload_bytes = 3992});
	CHECK(handle(fragment_of(sender.whole, 7, 0, 1480)) == NW_UNDECIDED);
	for (int i = 0; i < 100'000; i++)
		CHECK(handle(fragment_of(flood, static_cast<std::uint16_t>(i), 0, 1480)) == NW_UNDECIDED);
	CHECK(handle(fragment_of(sender.whole, 7, 1480, 4000)) == NW_UNDECIDED);
	// Of the flood itself the newest are known.
	CHECK(handle(fragment_of(flood, static_cast<std::uint16_t>(99'999), 1480, 4000)) == NW_UNDECIDED);
	CHECK(handle(fragment_of(flood, static_cast<std::uint16_t>(99'900), 1480, 4000)) ==
	      NW_VERDICT_dropped_fragment);
}

TEST_CASE("more fragments than a datagram can have are not remembered")
{
	Sender sender;
	std::size_t passed = 0;
	for (std::size_t at = 0; at + 16 <= 4000; at += 16)
		passed += sender.send(at, at + 16) == "forwarded";
	CHECK(passed == Fragments::piece_limit);
}

TEST_CASE("two clients that send one identification to one remote stay apart")
{
	Fragments fragments(0x1234567890abcdef);
	const auto leave_as = [&](std::uint32_t source, std::size_t begin, std::size_t end) {
		Bytes piece = fragment_of(bytes_of({.source = source, .payload_bytes = 3992}), 7, begin, end);
		nw_packet packet;
		World world;
		REQUIRE(nw_parse({piece.data(), piece.data() + piece.size()}, world.config->port[0].mac, 0,
				 &packet) == NW_VERDICT_dropped_fragment);
		fragments.keep_apart(packet);
		CHECK_MESSAGE(NW_HOST16(packet.ip->identification_be) == 7, "nothing was translated");
		packet.ip->checksum_be = nw_checksum_after(
			packet.ip->checksum_be, nw_changed32(packet.ip->source_be, NW_BE32(external)));
		packet.ip->source_be = NW_BE32(external);
		fragments.keep_apart(packet);
		CHECK(checksum_of(&piece[NW_ETHERNET_BYTES], NW_IPV4_MIN_BYTES) == 0);
		return NW_HOST16(packet.ip->identification_be);
	};
	CHECK(leave_as(client, 0, 1480) == leave_as(client, 1480, 4000));
	CHECK(leave_as(client, 0, 1480) != leave_as(client + 1, 0, 1480));
}
