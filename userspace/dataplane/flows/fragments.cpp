// Keeps the ports and the received ranges of each fragmented datagram.
#include "dataplane/flows/fragments.h"

#include "path/checksum.h"

#include <algorithm>

namespace neuwerk::dataplane {

namespace {

// RFC 791 §3.2: whole units of 8 bytes unless it is the last, and none beyond the largest datagram.
bool is_sound(const Fragment &fragment, const nw_packet &packet)
{
	return fragment.bytes != 0 && (fragment.is_last || fragment.bytes % 8 == 0) &&
	       fragment.offset_bytes + fragment.bytes <= 65535u - (packet.is_ipv6 ? 0 : NW_IPV4_MIN_BYTES);
}

} // namespace

Fragments::Fragments(std::uint64_t seed) : seed_(seed), datagrams_(sender_groups * datagrams_per_group) {}

std::uint32_t Fragments::mixed(const nw_address &address) const
{
	const auto &word = address.word_be;
	const std::uint64_t sender = nw_is_ipv6_address(&address)
					     ? std::uint64_t{word[0] ^ word[2]} << 32 | (word[1] ^ word[3])
					     : word[3];
	std::uint64_t value = (sender ^ seed_) * 0x9e3779b97f4a7c15ull;
	value = (value ^ value >> 32) * 0x9e3779b97f4a7c15ull;
	return static_cast<std::uint32_t>(value >> 32);
}

nw_verdict Fragments::complete(nw_packet &packet, std::uint64_t now_ns)
{
	const auto fragment =
		fragment_in({reinterpret_cast<const std::uint8_t *>(packet.ethernet), packet.end});
	if (!fragment || !is_sound(*fragment, packet))
		return NW_VERDICT_dropped_malformed;
	Datagram &datagram = place_of(*fragment, packet, now_ns);
	if (datagram.is_over(now_ns) || !datagram.is_of(*fragment, packet)) {
		if (fragment->offset_bytes != 0)
			return NW_VERDICT_dropped_fragment;
		datagram.begin(*fragment, packet);
	}
	const nw_verdict verdict = datagram.add(*fragment, packet, now_ns);
	if (verdict == NW_UNDECIDED)
		datagram.name(packet);
	if (datagram.end != 0 && datagram.units == datagram.end)
		datagram.protocol = 0; // complete, so the identification may be reused
	return verdict;
}

Fragments::Datagram &Fragments::place_of(const Fragment &fragment, const nw_packet &packet,
					 std::uint64_t now_ns)
{
	const std::size_t group = mixed(packet.tuple.source) % sender_groups;
	const std::span places(&datagrams_[group * datagrams_per_group], datagrams_per_group);
	for (Datagram &datagram : places)
		if (datagram.is_of(fragment, packet) && !datagram.is_over(now_ns))
			return datagram;
	return *std::ranges::min_element(places, {}, [&](const Datagram &datagram) {
		return datagram.is_over(now_ns) ? 0 : datagram.last_ns;
	});
}

bool Fragments::Datagram::is_over(std::uint64_t now_ns) const
{
	return protocol == 0 || now_ns - last_ns > (is_invalid ? invalid_timeout_ns : timeout_ns);
}

bool Fragments::Datagram::is_of(const Fragment &fragment, const nw_packet &packet) const
{
	return id == fragment.datagram && zone == packet.tuple.zone;
}

void Fragments::Datagram::begin(const Fragment &fragment, const nw_packet &packet)
{
	id = fragment.datagram;
	zone = packet.tuple.zone;
	source_port_be = packet.tuple.source_port_be;
	destination_port_be = packet.tuple.destination_port_be;
	protocol = packet.tuple.protocol;
	icmp_type = packet.icmp_type;
	icmp_code = packet.icmp_code;
	is_invalid = false;
	end = units = fragment_count = 0;
}

bool Fragments::Datagram::begins_like(const nw_packet &packet) const
{
	return protocol == packet.tuple.protocol && source_port_be == packet.tuple.source_port_be &&
	       destination_port_be == packet.tuple.destination_port_be && icmp_type == packet.icmp_type &&
	       icmp_code == packet.icmp_code;
}

void Fragments::Datagram::name(nw_packet &packet) const
{
	packet.tuple.protocol = protocol;
	packet.icmp_type = icmp_type;
	packet.icmp_code = icmp_code;
	packet.tuple.source_port_be = source_port_be;
	packet.tuple.destination_port_be = destination_port_be;
}

bool Fragments::Datagram::is_consistent_with(Extent piece, bool is_last) const
{
	if (end != 0 && (is_last ? piece.end != end : piece.end >= end))
		return false;
	return std::ranges::none_of(std::span(pieces).first(fragment_count), [&](const Extent &other) {
		const bool is_beyond_end = is_last && end == 0 && other.end >= piece.end;
		const bool overlaps = other.begin < piece.end && piece.begin < other.end;
		return is_beyond_end || (overlaps && other != piece);
	});
}

nw_verdict Fragments::Datagram::add(const Fragment &fragment, const nw_packet &packet, std::uint64_t now_ns)
{
	const auto first = static_cast<std::uint16_t>(fragment.offset_bytes / 8);
	const Extent piece{first, static_cast<std::uint16_t>(first + (fragment.bytes + 7) / 8)};
	const bool is_last = fragment.is_last;
	if (is_invalid)
		return NW_VERDICT_dropped_fragment_overlap;
	if (!is_consistent_with(piece, is_last) || (first == 0 && !begins_like(packet))) {
		is_invalid = true;
		last_ns = now_ns;
		return NW_VERDICT_dropped_fragment_overlap;
	}
	const std::span known = std::span(pieces).first(fragment_count);
	if (std::ranges::find(known, piece) != known.end())
		return NW_UNDECIDED;
	if (fragment_count == piece_limit)
		return NW_VERDICT_dropped_fragment;
	pieces[fragment_count++] = piece;
	units += piece.end - piece.begin;
	end = is_last ? piece.end : end;
	last_ns = now_ns;
	return NW_UNDECIDED;
}

void Fragments::keep_apart(nw_packet &packet) const
{
	nw_wire_ipv4 &ip = *packet.ip;
	const __be32 client_be = packet.tuple.source.word_be[3];
	if (ip.source_be == client_be)
		return;
	const auto apart_be = static_cast<__be16>(ip.identification_be ^ mixed(packet.tuple.source));
	ip.checksum_be = nw_checksum_after(ip.checksum_be, nw_changed16(ip.identification_be, apart_be));
	ip.identification_be = apart_be;
}

} // namespace neuwerk::dataplane
