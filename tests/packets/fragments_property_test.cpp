// Sends randomly fragmented datagrams in both directions, in random order and mixed with garbage. Allowed
// datagrams must arrive intact, and no fragment of a denied one may pass.
//
// A failure prints its seed; NW_SEED=<that seed> starts with it.
#include "appliance.h"

#include "path/checksum.h"
#include "properties/generate.h"
#include "properties/random.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <ranges>
#include <set>
#include <utility>

namespace {

using namespace neuwerk;
using namespace neuwerk::packets;
using properties::Random;

using Bytes = std::vector<std::uint8_t>;

constexpr std::uint64_t scenario_count = 300;
constexpr std::size_t headers = NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES, most_bytes = 1480;
constexpr std::uint32_t garbage = 0xffffffff;
constexpr const char *document =
	"source_groups: [{id: a, mode: enforce, sources: {cidrs: [10.0.0.0/24]}, rules: [{id: dns, action: "
	"allow, match: {proto: udp, dst_ports: [53]}}]}]\n";

struct Datagram {
	std::uint32_t number; // repeated in every 4 bytes of its payload
	PacketText packet;
	Bytes frame;          // whole
	bool is_sound = true; // no garbage contradicts it
	bool is_allowed = true;
};

nw_wire_ipv4 &ip_of(Bytes &frame)
{
	return *reinterpret_cast<nw_wire_ipv4 *>(&frame[NW_ETHERNET_BYTES]);
}

std::size_t offset_of(const nw_wire_ipv4 &ip)
{
	return (NW_HOST16(ip.fragment_be) & NW_FRAGMENT_OFFSET) * std::size_t{8};
}

void write_place(nw_wire_ipv4 &ip, std::size_t layer4_bytes, std::size_t fragment)
{
	const __be16 total_be = NW_BE16(NW_IPV4_MIN_BYTES + layer4_bytes), fragment_be = NW_BE16(fragment);
	ip.checksum_be = nw_checksum_after(ip.checksum_be, nw_changed16(ip.total_bytes_be, total_be) +
								   nw_changed16(ip.fragment_be, fragment_be));
	ip.total_bytes_be = total_be;
	ip.fragment_be = fragment_be;
}

Datagram datagram_of(std::uint32_t number, const PacketText &packet, Side from)
{
	const bool is_inside = from == Side::inside;
	Datagram datagram{number, packet,
			  *frame_of(packet, {}, is_inside ? inside_mac : outside_mac,
				    is_inside ? client_mac : server_mac)};
	std::uint32_t change = 0;
	for (std::size_t at = headers + NW_UDP_BYTES; at < datagram.frame.size(); at += 4) {
		__be32 before;
		std::memcpy(&before, &datagram.frame[at], 4);
		std::memcpy(&datagram.frame[at], &number, 4);
		change += nw_changed32(before, number);
	}
	auto &udp = *reinterpret_cast<nw_wire_udp *>(&datagram.frame[headers]);
	udp.checksum_be = nw_udp_checksum_after(udp.checksum_be, change);
	return datagram;
}

// Bytes [begin, end) behind the IP header.
Bytes fragment_of(const Datagram &datagram, std::size_t begin, std::size_t end)
{
	const auto at = [&](std::size_t place) { return datagram.frame.begin() + static_cast<long>(place); };
	Bytes piece(at(0), at(headers));
	piece.insert(piece.end(), at(headers + begin), at(headers + end));
	const bool is_last = headers + end == datagram.frame.size();
	write_place(ip_of(piece), end - begin, begin / 8 | (is_last ? 0 : NW_FRAGMENT_MORE));
	return piece;
}

// The first fragment includes some payload, which identifies its datagram.
void cut(Random &random, const Datagram &datagram, std::vector<Bytes> &pieces)
{
	const std::size_t bytes = datagram.frame.size() - headers;
	std::size_t begin = 0;
	while (bytes - begin > most_bytes || (begin == 0 && bytes > 16) ||
	       (bytes - begin > 8 && random.chance(50))) {
		const std::size_t most = std::min(most_bytes, (bytes - begin - 1) / 8 * 8);
		const std::size_t end =
			begin + std::max<std::size_t>(begin ? 8 : 16, random.below(most / 8 + 1) * 8UL);
		pieces.push_back(fragment_of(datagram, begin, end));
		begin = end;
	}
	pieces.push_back(fragment_of(datagram, begin, bytes));
}

// Adds fragments of nonexistent datagrams, and fragments that contradict an existing one.
void add_garbage(Random &random, std::vector<Datagram> &datagrams, std::vector<Bytes> &pieces, Side from)
{
	for (std::uint32_t left = random.below(6); left > 0; left--) {
		Datagram &victim = datagrams[random.below(datagrams.size())];
		PacketText packet = victim.packet;
		const bool is_stray = random.chance(50);
		if (is_stray)
			packet.identification = std::to_string(30'000 + left);
		victim.is_sound = victim.is_sound && is_stray;
		packet.payload_bytes = 1400;
		const std::size_t begin = 8 + random.below(100) * 8UL,
				  end = begin + 8 + random.below(60) * 8UL;
		pieces.push_back(fragment_of(datagram_of(garbage, packet, from), begin, end));
	}
}

// Returns the forwarded frames. Early fragments wait for their first fragment, as in the poller.
std::vector<Bytes> pass(Appliance &appliance, Side from, const std::vector<Bytes> &pieces)
{
	std::vector<Bytes> left, early;
	const auto send = [&](const Bytes &piece) {
		Observed observed = appliance.send(from, piece);
		if (observed.verdict == "dropped_fragment")
			early.push_back(piece);
		for (Left &each : observed.left) {
			CHECK(each.side != from);
			left.push_back(std::move(each.frame));
		}
		return !observed.left.empty();
	};
	for (const Bytes &piece : pieces)
		if (send(piece))
			for (const Bytes &waiting : std::exchange(early, {}))
				(void)send(waiting);
	return left;
}

// Groups the fragments by the datagram number in their payload, and sorts them by offset.
std::map<std::uint32_t, std::map<std::size_t, Bytes>> sorted(const std::vector<Bytes> &frames)
{
	std::map<std::uint32_t, std::map<std::size_t, Bytes>> datagrams;
	for (Bytes frame : frames) {
		const std::size_t offset = offset_of(ip_of(frame));
		std::uint32_t number;
		std::memcpy(&number, &frame[headers + (offset ? 0 : NW_UDP_BYTES)], 4);
		datagrams[number][offset] = std::move(frame);
	}
	return datagrams;
}

// Returns the reassembled datagram as text, which shows a wrong address, port, size or checksum.
std::string line_of_whole(const std::map<std::size_t, Bytes> &pieces)
{
	if (pieces.empty())
		return "nothing";
	Bytes whole;
	for (Bytes piece : std::views::values(pieces)) {
		if (whole.empty())
			whole = piece;
		else if (ip_of(piece).identification_be == ip_of(whole).identification_be)
			whole.insert(whole.end(), piece.begin() + headers, piece.end());
	}
	write_place(ip_of(whole), whole.size() - headers, 0);
	return line_of(whole);
}

// Sends the datagrams and checks what comes out; `expected` turns a packet into the one that leaves.
template <typename Expected>
void check(Random &random, Appliance &appliance, Side from, std::vector<Datagram> &datagrams,
	   Expected expected)
{
	std::vector<Bytes> pieces;
	for (const Datagram &datagram : datagrams)
		cut(random, datagram, pieces);
	add_garbage(random, datagrams, pieces, from);
	for (std::size_t i = pieces.size(); i > 1; i--)
		std::swap(pieces[i - 1], pieces[random.below(i)]);
	auto left = sorted(pass(appliance, from, pieces));
	std::set<std::string> identifications; // a receiver knows datagrams by them
	for (const Datagram &datagram : datagrams) {
		CAPTURE(line_of(datagram.packet, {}));
		auto &arrived = left[datagram.number];
		if (!datagram.is_allowed)
			CHECK(arrived.empty());
		else if (datagram.is_sound) {
			PacketText packet = expected(datagram.packet);
			REQUIRE(!arrived.empty());
			packet.ttl = 63;
			packet.identification =
				std::to_string(NW_HOST16(ip_of(arrived.begin()->second).identification_be));
			CHECK(line_of_whole(arrived) == line_of(packet, {}));
			CHECK(identifications.insert(packet.identification).second);
		}
	}
}

PacketText udp(const std::string &ends, std::uint32_t identification, std::size_t payload_bytes)
{
	return *read_packet(ends + " udp id " + std::to_string(identification) + " payload " +
			    std::to_string(payload_bytes));
}

} // namespace

TEST_CASE("whatever the order of their fragments, datagrams arrive as they were sent, and denied ones never")
{
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + scenario_count; seed++) {
		CAPTURE(seed);
		Random random(seed);
		auto appliance = pure_appliance(Form::two_arm, {});
		REQUIRE(appliance);
		REQUIRE((*appliance)->apply(document));

		std::vector<Datagram> questions, answers;
		for (std::uint32_t i = 0; i < 8; i++) {
			const std::string client = "10.0.0." + std::to_string(2 + i % 4);
			const std::string port = std::to_string(20'000 + i);
			const bool is_allowed = random.chance(70);
			const std::size_t bytes = 12 + random.below(1000) * 4;
			const std::string service = is_allowed ? "53" : "69";
			// Four clients use the same identifications.
			questions.push_back(datagram_of(
				i, udp(client + ":" + port + " 198.51.100.10:" + service, i / 4, bytes),
				Side::inside));
			questions.back().is_allowed = is_allowed;
			answers.push_back(datagram_of(
				i, udp("198.51.100.10:53 203.0.113.1:" + port, i, bytes), Side::outside));
		}
		check(random, **appliance, Side::inside, questions, [](PacketText packet) {
			packet.source = 0xcb007101; // 203.0.113.1
			return packet;
		});
		for (std::size_t i = 0; i < answers.size(); i++) {
			answers[i].is_allowed = questions[i].is_allowed;
			answers[i].is_sound = questions[i].is_sound; // else there may be no flow
		}
		check(random, **appliance, Side::outside, answers, [](PacketText packet) {
			packet.destination = 0x0a000002 + (std::stoul(packet.destination_port) % 4);
			return packet;
		});
	}
}
