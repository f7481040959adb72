// Decides when to send an ICMP error, and writes its frame.
#include "dataplane/flows/icmp_answer.h"

#include "dataplane/flows/inspection.h"
#include "dataplane/flows/tracker_context.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace neuwerk::dataplane {

namespace {

// The rate limit keeps a flood of dropped packets from causing a flood of errors.
constexpr std::uint32_t answer_interval_ns = 1'000'000, answer_burst_ns = 200'000'000;

constexpr std::uint8_t port_unreachable = 3, fragmentation_needed = 4, prohibited = 13;

constexpr std::size_t header_bytes = NW_IPV4_MIN_BYTES + NW_ICMP_BYTES;
constexpr std::size_t datagram_limit_bytes = 576; // RFC 1812 §4.3.2.3
constexpr std::uint8_t traffic_class = 0xc0;      // internetwork control: RFC 1812 §4.3.2.5

constexpr std::uint8_t ipv6_prohibited = 1, ipv6_port_unreachable = 4;
constexpr std::size_t ipv6_header_bytes = NW_IPV6_BYTES + NW_ICMP_BYTES;
constexpr std::size_t ipv6_limit_bytes = 1280; // RFC 4443 §2.4

IcmpError error_of(nw_verdict verdict, bool is_ipv6)
{
	switch (verdict) {
	case NW_VERDICT_dropped_ttl:
		return is_ipv6 ? IcmpError{NW_ICMPV6_TIME_EXCEEDED} : IcmpError{NW_ICMP_TIME_EXCEEDED};
	case NW_VERDICT_dropped_too_big:
		return is_ipv6 ? IcmpError{NW_ICMPV6_TOO_BIG}
			       : IcmpError{NW_ICMP_UNREACHABLE, fragmentation_needed};
	case NW_VERDICT_dropped_own_address:
		return is_ipv6 ? IcmpError{NW_ICMPV6_UNREACHABLE, ipv6_port_unreachable}
			       : IcmpError{NW_ICMP_UNREACHABLE, port_unreachable};
	default:
		return {};
	}
}

void write_ipv4_answer(std::span<std::uint8_t> datagram, nw_wire_icmp icmp, const Address &source)
{
	std::memmove(&datagram[header_bytes], datagram.data(), datagram.size() - header_bytes);
	nw_wire_ipv4 quoted;
	std::memcpy(&quoted, &datagram[header_bytes], sizeof(quoted));
	const std::span message = datagram.subspan(NW_IPV4_MIN_BYTES);
	std::memcpy(message.data(), &icmp, sizeof(icmp));
	icmp.checksum_be = nw_checksum_of(message.data(), static_cast<__u32>(message.size()));
	std::memcpy(message.data(), &icmp, sizeof(icmp));

	nw_wire_ipv4 ip{.version_and_words = 0x45,
			.traffic_class = traffic_class,
			.total_bytes_be = NW_BE16(static_cast<std::uint16_t>(datagram.size())),
			.ttl = 64,
			.protocol = NW_PROTOCOL_ICMP,
			.source_be = NW_BE32(source.to_ipv4()),
			.destination_be = quoted.source_be};
	ip.checksum_be = nw_checksum_of(reinterpret_cast<const __u8 *>(&ip), sizeof(ip));
	std::memcpy(datagram.data(), &ip, sizeof(ip));
}

void write_ipv6_answer(std::span<std::uint8_t> datagram, nw_wire_icmp icmp, const Address &source)
{
	std::memmove(&datagram[ipv6_header_bytes], datagram.data(), datagram.size() - ipv6_header_bytes);
	nw_wire_ipv6 ip{.version_class_label_be = NW_BE32(6u << 28),
			.payload_bytes_be =
				NW_BE16(static_cast<std::uint16_t>(datagram.size() - NW_IPV6_BYTES)),
			.next_header = NW_PROTOCOL_ICMPV6,
			.hop_limit = 64};
	std::ranges::copy(source.bytes(), ip.source);
	std::memcpy(ip.destination, &datagram[ipv6_header_bytes + offsetof(nw_wire_ipv6, source)],
		    sizeof(ip.destination));
	std::memcpy(datagram.data(), &ip, sizeof(ip));
	// The addresses of the pseudo header directly precede the message. The field temporarily holds the
	// rest.
	icmp.checksum_be = nw_fold(ip.payload_bytes_be + NW_BE16(NW_PROTOCOL_ICMPV6));
	std::memcpy(&datagram[NW_IPV6_BYTES], &icmp, sizeof(icmp));
	const std::span covered = datagram.subspan(offsetof(nw_wire_ipv6, source));
	icmp.checksum_be = nw_checksum_of(covered.data(), static_cast<__u32>(covered.size()));
	std::memcpy(&datagram[NW_IPV6_BYTES], &icmp, sizeof(icmp));
}

// Another gateway may have answered the client's query. The client repeats a first packet that is only
// dropped.
bool may_await_grant(const nw_packet &packet, const nw_slow_path *slow_path, std::uint64_t now_ns)
{
	const std::uint64_t until_ns = slow_path ? nw_load(&slow_path->grants_current_until_ns) : 0;
	return until_ns != 0 && now_ns >= until_ns && !(packet.tcp_flags & NW_SEEN_ACK);
}

} // namespace

// No error is sent for an ICMP error, a later fragment or a multicast (RFC 1812 §4.3.2.7). nw_parse has
// already rejected multicasts, and the kernel selects no source address towards a group.
IcmpError Tracker::answer_to(Visit &visit, nw_verdict verdict)
{
	const nw_packet &packet = visit.passage.packet;
	IcmpError error = error_of(verdict, packet.is_ipv6);
	if (visit.is_rejected && may_await_grant(packet, memory_.slow_path, visit.now_ns))
		return {};
	if (visit.is_rejected)
		error = packet.is_ipv6 ? IcmpError{NW_ICMPV6_UNREACHABLE, ipv6_prohibited}
				       : IcmpError{NW_ICMP_UNREACHABLE, prohibited};
	if (error.type == 0 || nw_is_icmp_error(&packet) || nw_is_later_fragment(&packet) ||
	    nw_stays_on_link(&packet.tuple))
		return {};
	if (verdict == NW_VERDICT_dropped_own_address && (!packet.udp || !comes_from_inside(visit)))
		return {};
	// XDP limits rejects by source, so they do not use up the errors of path MTU discovery.
	if (!(visit.is_rejected && visit.passage.was_evaluated) &&
	    !nw_take_token(&answer_bucket_, visit.now_ns, answer_interval_ns, answer_burst_ns))
		return {};
	if (visit.is_rejected && packet.tcp) {
		if (inspector_)
			inspector_->refuse(
				packet, static_cast<std::uint8_t>(visit.passage.port - memory_.config->port));
		return {};
	}
	const Address destination = model::from_abi(packet.tuple.destination);
	error.source = next_hops_.source_towards(model::from_abi(packet.tuple.source));
	if (verdict == NW_VERDICT_dropped_own_address && !error.source.is_unspecified())
		error.source = destination; // a host replies from the address that was contacted
	if (verdict == NW_VERDICT_dropped_too_big)
		error.mtu_bytes =
			bytes_towards(visit.next_hop ? visit.next_hop : next_hops_.resolve(destination));
	const bool is_complete = !error.source.is_unspecified() &&
				 (verdict != NW_VERDICT_dropped_too_big || error.mtu_bytes != 0);
	return is_complete ? error : IcmpError{};
}

// On a port that serves both sides, the policy determines whether the source is a client.
bool Tracker::comes_from_inside(Visit &visit)
{
	nw_passage passage = visit.passage;
	if (passage.port->side != NW_SIDE_BOTH)
		return passage.port->side == NW_SIDE_INSIDE;
	const nw_verdict verdict = nw_evaluate_policy(&passage, &passage.packet.tuple, 0, 0);
	return verdict != NW_VERDICT_dropped_external_source && verdict != NW_VERDICT_dropped_no_policy;
}

std::size_t answer_bytes(std::span<const std::uint8_t> frame)
{
	if (frame[NW_ETHERNET_BYTES] >> 4 == 6) {
		nw_wire_ipv6 ip;
		std::memcpy(&ip, frame.data() + NW_ETHERNET_BYTES, sizeof(ip));
		return NW_ETHERNET_BYTES +
		       std::min(ipv6_header_bytes + sizeof(ip) + NW_HOST16(ip.payload_bytes_be),
				ipv6_limit_bytes);
	}
	nw_wire_ipv4 ip;
	std::memcpy(&ip, frame.data() + NW_ETHERNET_BYTES, sizeof(ip));
	return NW_ETHERNET_BYTES +
	       std::min<std::size_t>(header_bytes + NW_HOST16(ip.total_bytes_be), datagram_limit_bytes);
}

void write_answer(std::span<std::uint8_t> frame, const IcmpError &error)
{
	const nw_wire_icmp icmp{
		.type = error.type, .code = error.code, .sequence_be = NW_BE16(error.mtu_bytes)};
	(error.source.is_ipv4() ? write_ipv4_answer : write_ipv6_answer)(frame.subspan(NW_ETHERNET_BYTES),
									 icmp, error.source);
	std::swap_ranges(frame.begin(), frame.begin() + 6, frame.begin() + 6);
}

} // namespace neuwerk::dataplane
