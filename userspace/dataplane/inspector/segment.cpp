// Reads and writes the IPv4, IPv6 and TCP headers of a segment.
#include "dataplane/inspector/segment.h"

#include <algorithm>
#include <cstring>

namespace neuwerk::dataplane {

namespace {

constexpr std::uint16_t dont_fragment = 0x4000;
constexpr unsigned flow_label_bits = 20;
constexpr std::size_t small_segment_bytes = 536; // Every path carries it (RFC 9293 §3.7.1).

template <typename T>
std::string_view bytes_of(const T &value)
{
	return {reinterpret_cast<const char *>(&value), sizeof value};
}

// Sums in wire order (RFC 1071). Only the last part of a sum may have an odd length.
std::uint64_t sum_of(std::string_view bytes)
{
	std::uint64_t sum = 0;
	for (; bytes.size() >= sizeof(std::uint32_t); bytes.remove_prefix(sizeof(std::uint32_t))) {
		std::uint32_t word = 0;
		std::memcpy(&word, bytes.data(), sizeof word);
		sum += word;
	}
	std::uint32_t last = 0;
	bytes.copy(reinterpret_cast<char *>(&last), sizeof last);
	return sum + last;
}

__be16 checksum_of_sum(std::uint64_t sum)
{
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	return static_cast<__be16>(~sum);
}

std::uint16_t tcp_bytes_of(const Segment &segment)
{
	return static_cast<std::uint16_t>(sizeof segment.tcp + segment.options.size() +
					  segment.payload.size());
}

// The prefix of an IPv4-mapped address adds 0xffff, which is zero in one's complement.
__be16 checksum_with(const Segment &segment, const nw_wire_tcp &tcp)
{
	return checksum_of_sum(sum_of(bytes_of(segment.tuple.source)) +
			       sum_of(bytes_of(segment.tuple.destination)) + NW_BE16(NW_PROTOCOL_TCP) +
			       NW_BE16(tcp_bytes_of(segment)) + sum_of(bytes_of(tcp)) +
			       sum_of(segment.options) + sum_of(segment.payload));
}

const char *datagram_end(const nw_packet &packet)
{
	return packet.is_ipv6
		       ? reinterpret_cast<const char *>(packet.ip6 + 1) +
				 NW_HOST16(packet.ip6->payload_bytes_be)
		       : reinterpret_cast<const char *>(packet.ip) + NW_HOST16(packet.ip->total_bytes_be);
}

} // namespace

bool is_fragmented(const nw_packet &packet)
{
	return packet.is_ipv6 ? packet.is_ipv6_fragment : nw_is_fragment(packet.ip);
}

Segment Segment::of(const nw_packet &packet, std::uint8_t port)
{
	const auto *start = reinterpret_cast<const char *>(packet.tcp);
	const char *payload = start + std::size_t{4} * (packet.tcp->words_and_reserved >> 4);
	const bool is_ipv4 = !packet.is_ipv6;
	const std::uint32_t class_and_label = is_ipv4 ? std::uint32_t{packet.ip->traffic_class}
								<< flow_label_bits
						      : NW_HOST32(packet.ip6->version_class_label_be);
	return {.port = port,
		.ethernet = *packet.ethernet,
		.tuple = packet.tuple,
		.ttl = is_ipv4 ? packet.ip->ttl : packet.ip6->hop_limit,
		.identification_be = is_ipv4 ? packet.ip->identification_be : __be16{0},
		.may_fragment = is_ipv4 && packet.ip->fragment_be == 0,
		.tcp = *packet.tcp,
		.options = {start + sizeof(nw_wire_tcp), payload},
		.payload = {payload, datagram_end(packet)},
		.traffic_class = static_cast<std::uint8_t>(class_and_label >> flow_label_bits),
		.flow_label = class_and_label & ((1u << flow_label_bits) - 1)};
}

bool Segment::has_valid_checksum() const
{
	return checksum_with(*this, tcp) == 0;
}

Segment Segment::slice(std::size_t offset, std::size_t bytes) const
{
	Segment part{port,          ethernet,          tuple,
		     ttl,           identification_be, may_fragment,
		     tcp,           options,           payload.substr(offset, bytes),
		     traffic_class, flow_label};
	if (offset > 0) {
		part.tcp.sequence_be = NW_BE32(sequence() + has(NW_SEEN_SYN) + static_cast<__u32>(offset));
		part.tcp.flags &= ~NW_SEEN_SYN;
	}
	if (offset + bytes < payload.size())
		part.tcp.flags &= ~NW_SEEN_FIN;
	return part;
}

std::vector<std::uint8_t> Segment::frame() const
{
	std::vector<std::uint8_t> bytes;
	bytes.reserve(sizeof ethernet + sizeof(nw_wire_ipv6) + tcp_bytes_of(*this));
	const auto append = [&](std::string_view part) {
		bytes.insert(bytes.end(), part.begin(), part.end());
	};
	const bool is_ipv6 = nw_is_ipv6_address(&tuple.source);
	nw_wire_ethernet link = ethernet;
	link.ethertype_be = NW_BE16(is_ipv6 ? NW_ETHERTYPE_IPV6 : NW_ETHERTYPE_IPV4);
	append(bytes_of(link));
	if (is_ipv6) {
		const std::uint32_t first_word =
			6u << 28 | std::uint32_t{traffic_class} << flow_label_bits | flow_label;
		nw_wire_ipv6 ip{
			NW_BE32(first_word), NW_BE16(tcp_bytes_of(*this)), NW_PROTOCOL_TCP, ttl, {}, {}};
		std::memcpy(ip.source, &tuple.source, sizeof ip.source);
		std::memcpy(ip.destination, &tuple.destination, sizeof ip.destination);
		append(bytes_of(ip));
	} else {
		nw_wire_ipv4 ip{.version_and_words = 0x45,
				.traffic_class = traffic_class,
				.total_bytes_be = NW_BE16(NW_IPV4_MIN_BYTES + tcp_bytes_of(*this)),
				.identification_be = identification_be,
				.fragment_be = NW_BE16(may_fragment ? 0 : dont_fragment),
				.ttl = ttl,
				.protocol = NW_PROTOCOL_TCP,
				.source_be = tuple.source.word_be[3],
				.destination_be = tuple.destination.word_be[3]};
		ip.checksum_be = checksum_of_sum(sum_of(bytes_of(ip)));
		append(bytes_of(ip));
	}
	nw_wire_tcp header = tcp;
	header.source_be = tuple.source_port_be;
	header.destination_be = tuple.destination_port_be;
	header.words_and_reserved =
		static_cast<__u8>((sizeof header + options.size()) / 4 << 4 | (tcp.words_and_reserved & 15));
	header.checksum_be = 0;
	header.checksum_be = checksum_with(*this, header);
	append(bytes_of(header));
	append(options);
	append(payload);
	return bytes;
}

std::vector<Segment> SegmentFragments::add(const nw_packet &packet, std::uint8_t port)
{
	const auto fragment =
		fragment_in({reinterpret_cast<const std::uint8_t *>(packet.ethernet), packet.end});
	if (!fragment)
		return {};
	if (packet.tcp) {
		Segment first = Segment::of(packet, port);
		const std::size_t payload_offset = fragment->bytes - first.payload.size();
		datagram_ = std::make_unique<Datagram>(
			Datagram{fragment->datagram, std::move(first), payload_offset});
	}
	if (!datagram_ || datagram_->id != fragment->datagram)
		return {};
	datagram_->bytes.add(fragment->offset_bytes,
			     {datagram_end(packet) - fragment->bytes, fragment->bytes});
	if (fragment->is_last)
		datagram_->total_bytes = fragment->offset_bytes + fragment->bytes;
	if (datagram_->bytes.prefix().size() != datagram_->total_bytes)
		return {};
	const std::unique_ptr<Datagram> datagram = std::move(datagram_);
	Segment &whole = datagram->first;
	const std::size_t step_bytes = std::max(whole.payload.size(), small_segment_bytes);
	whole.payload = datagram->bytes.prefix().substr(datagram->payload_offset);
	if (!whole.has_valid_checksum())
		return {};
	std::vector<Segment> segments;
	for (std::size_t offset = 0; offset < whole.payload.size(); offset += step_bytes)
		segments.push_back(whole.slice(offset, step_bytes));
	return segments;
}

std::size_t SegmentFragments::memory_bytes() const
{
	return datagram_
		       ? sizeof(Datagram) + datagram_->first.payload.size() + datagram_->bytes.memory_bytes()
		       : 0;
}

} // namespace neuwerk::dataplane
