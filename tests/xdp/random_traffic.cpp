// Most values are ordinary, so that a frame usually has at most one reason to leave the short path.
#include "random_traffic.h"

#include "abi/block.h"
#include "abi/inspected.h"
#include "path/flow.h"
#include "path/partial.h"
#include "path/test_frame.h"

namespace neuwerk::xdp_test {

namespace {

constexpr std::array<std::uint8_t, 6> port_mac = {2, 0, 0, 0, 1, 1};
constexpr std::size_t headers_limit_bytes = NW_ETHERNET_BYTES + NW_IPV6_BYTES + NW_TCP_MIN_BYTES;

void append(Frame &frame, const auto &value)
{
	const auto *bytes = reinterpret_cast<const std::uint8_t *>(&value);
	frame.insert(frame.end(), bytes, bytes + sizeof(value));
}

// Returns the checksum that a sender with checksum offload leaves in the packet.
__be16 partial_checksum(const nw_tuple &tuple, std::size_t segment_bytes)
{
	nw_wire_ipv4 ip{.protocol = tuple.protocol,
			.source_be = tuple.source.word_be[3],
			.destination_be = tuple.destination.word_be[3]};
	nw_packet packet{.tuple = tuple, .is_ipv6 = nw_is_ipv6_address(&tuple.source)};
	packet.ip = &ip;
	return nw_pseudo_sum(&packet, static_cast<__u32>(segment_bytes));
}

} // namespace

RandomTraffic::RandomTraffic(std::uint64_t seed) : random_(seed)
{
	config.flow_line_mask = random_.pick<__u32>({entry_count / 2 - 1, entry_count - 1});
	config.flows_move = config.flow_line_mask == entry_count - 1 && random_.chance(20);
	config.hash_seed = random_.bits();
	config.has_blocks = random_.chance(30) ? NW_BLOCKS_IN_TRIE : NW_BLOCKS_NONE;
	config.external_count = 2;
	config.external[0] = any_address(false);
	config.external[1] = any_address(false);
	config.port[0] = {
		.mtu_bytes = 1500,
		.zone = random_.pick<__u16>({0, 7}),
		.side = random_.pick<__u8>({NW_SIDE_INSIDE, NW_SIDE_OUTSIDE, NW_SIDE_BOTH, NW_SIDE_BOTH}),
		.meets_partial = random_.chance(50)};
	config.port[0].ifindex = 1; // The test run of a tc program uses the loopback interface.
	std::ranges::copy(port_mac, config.port[0].mac);
	config.own_address_count = random_.chance(30);
	config.own_address_be[0] = any_address(false).word_be[3];
	ipv6.own_address_count = random_.chance(50);
	ipv6.own_address[0] = any_address(true);
	choose_policy();
	blocked_be = any_address(false).word_be[3];
	std::ranges::generate(hops, [this] { return any_hop(); });
	tags.fill(NW_TAG_UNUSED);
	for (__u32 count = random_.between(8, config.flow_line_mask / 2); count > 0; count--) {
		const nw_flow_line entry = any_entry();
		tuples_.push_back(nw_is_inbound(&entry) ? nw_inbound_tuple(&entry, &config)
							: nw_outbound_tuple(&entry));
		if (random_.chance(80))
			insert(entry, tuples_.back());
	}
	const unsigned unknown_percent = random_.pick<unsigned>({0, 0, 30, 100});
	for (std::uint8_t &tag : tags)
		if (random_.chance(unknown_percent))
			tag = NW_TAG_UNKNOWN;
}

void RandomTraffic::choose_policy()
{
	config.policy_node_limit = config.policy_decision_limit = 1;
	families.root = NW_REF(NW_FIELD_DECISION, 0);
	active = {.generation = 2,
		  .root = {random_.chance(70) ? NW_REF(NW_FIELD_FAMILIES, 0) : families.root},
		  .sets_version = random_.below(2)};
	decision = {.verdict = random_.chance(50)
				       ? __u8{NW_VERDICT_forwarded_in_xdp}
				       : random_.pick<__u8>(
						 {NW_VERDICT_denied_by_rule, NW_VERDICT_denied_by_rule,
						  NW_VERDICT_denied_by_default, NW_VERDICT_dropped_east_west,
						  NW_VERDICT_passed_to_kernel}),
		    .flags = random_.pick<__u8>(
			    {0, 0, NW_DECISION_RAW_DENY, NW_DECISION_AUDIT_DENY, NW_DECISION_NEEDS_PROXY}),
		    .group = 1,
		    .rule = 2,
		    .audit_group = 3,
		    .audit_rule = 4};
	rejects = random_.chance(25);
}

nw_next_hop RandomTraffic::any_hop()
{
	nw_next_hop hop{.sequence = random_.chance(90) ? 2 : random_.below(2),
			.mtu_bytes = random_.chance(70) ? __u16{1500} : random_.pick<__u16>({0, 64, 84}),
			.port = random_.chance(10)};
	for (__u8 *mac : {hop.destination_mac, hop.source_mac})
		std::generate_n(mac, port_mac.size(), [this] { return static_cast<__u8>(random_.bits()); });
	return hop;
}

// The addresses are few, so that flows differ in single fields.
nw_address RandomTraffic::any_address(bool is_ipv6)
{
	if (is_ipv6)
		return {{NW_BE32(0x20010db8), random_.below(2), random_.below(2), random_.below(4)}};
	return nw_mapped_ipv4(NW_BE32(0xc6120000 + 0x3fff * random_.below(5)));
}

nw_flow_line RandomTraffic::any_entry()
{
	const bool is_ipv6 = random_.chance(40);
	const auto any_port = [this] {
		return NW_BE16(
			random_.pick<__u16>({NW_PORT_DHCP_SERVER, NW_PORT_DHCP_CLIENT, 443, 546, 65535}));
	};
	nw_flow_line entry{
		.sequence = random_.chance(97) ? 2U : 3U,
		.zone = random_.chance(95) ? config.port[0].zone : __u16{1},
		.protocol = random_.chance(95) ? random_.pick<__u8>({NW_PROTOCOL_TCP, NW_PROTOCOL_UDP})
					       : __u8{NW_LINE_PROTOCOL_DEAD},
		.kind = static_cast<__u8>(random_.chance(70) ? random_.below(4) : random_.bits()),
		.inside = any_address(is_ipv6),
		.remote = any_address(is_ipv6),
		.inside_port_be = any_port(),
		.remote_port_be = any_port(),
		.external_port_be = any_port(),
		.next_hop = static_cast<__u16>(random_.below(hops.size())),
		.external = is_ipv6 ? NW_NOT_TRANSLATED : random_.pick<__u8>({0, 1, NW_NOT_TRANSLATED}),
		.seen = static_cast<__u8>(random_.chance(85) ? random_.below(4) << 3 : random_.bits()),
		.last_seen_ticks = 0xffff,
		.judged_generation =
			active.generation + (random_.chance(90) ? active.sets_version : random_.below(3)),
		.traffic = random_.bits()};
	if (entry.external == NW_NOT_TRANSLATED)
		entry.external_port_be = entry.inside_port_be;
	return entry;
}

// A tuple has at most one entry. While the table grows, that may be where the previous mask put it.
void RandomTraffic::insert(const nw_flow_line &entry, const nw_tuple &tuple)
{
	if (std::ranges::any_of(entries,
				[&](const auto &each) { return nw_line_matches(&each, &tuple, &config); }))
		return;
	const __u32 mask = config.flow_line_mask >> (config.flows_move && random_.chance(50));
	const __u32 hash = nw_flow_hash(&tuple, config.hash_seed);
	for (__u32 slot = hash;; slot++)
		if (entries.at(slot & mask).sequence == 0) {
			entries.at(slot & mask) = entry;
			// Only the tag tells that a locked entry is another flow's, and the pipeline reads no
			// tags.
			tags.at(slot & mask) =
				entry.sequence % 2 == 0 ? nw_tag_of(hash) : __u8{NW_TAG_UNKNOWN};
			return;
		}
}

Frame RandomTraffic::segment_of(const nw_tuple &tuple)
{
	Frame payload(random_.chance(98) ? random_.below(32) : random_.between(1400, 1500));
	std::ranges::generate(payload, [this] { return static_cast<std::uint8_t>(random_.bits()); });
	if (payload.size() >= 5 && random_.chance(10))
		std::ranges::copy(Frame{0xc0, 0, 0, 0, 1}, payload.begin()); // a QUIC Initial
	const bool is_tcp = tuple.protocol == NW_PROTOCOL_TCP;
	const std::size_t bytes = payload.size() + (is_tcp ? NW_TCP_MIN_BYTES : NW_UDP_BYTES);
	const __be16 checksum_be =
		random_.chance(85) ? static_cast<__be16>(random_.bits())
				   : random_.pick<__be16>({0, 0xffff, partial_checksum(tuple, bytes)});
	const auto other_flags = random_.pick<std::uint64_t>({NW_SEEN_SYN, NW_SEEN_SYN, random_.bits()});
	Frame segment;
	if (is_tcp)
		append(segment, nw_wire_tcp{.source_be = tuple.source_port_be,
					    .destination_be = tuple.destination_port_be,
					    .words_and_reserved = 5 << 4,
					    .flags = static_cast<__u8>(
						    random_.chance(88) ? random_.below(4) << 3 : other_flags),
					    .checksum_be = checksum_be});
	else
		append(segment, nw_wire_udp{tuple.source_port_be, tuple.destination_port_be, NW_BE16(bytes),
					    checksum_be});
	segment.insert(segment.end(), payload.begin(), payload.end());
	return segment;
}

// A few IPv4 tuples are sent in an IPv6 header, as IPv4-mapped addresses.
Frame RandomTraffic::frame_of(const nw_tuple &tuple)
{
	const Frame segment = segment_of(tuple);
	const auto ttl = static_cast<__u8>(random_.chance(90) ? 64 : random_.below(3));
	const bool is_ipv6 = nw_is_ipv6_address(&tuple.source) || random_.chance(2);
	Frame frame(port_mac.begin(), port_mac.end());
	append(frame, port_mac);
	append(frame, NW_BE16(is_ipv6 ? NW_ETHERTYPE_IPV6 : NW_ETHERTYPE_IPV4));
	if (is_ipv6) {
		nw_wire_ipv6 ip{NW_BE32(6 << 28), NW_BE16(segment.size()), tuple.protocol, ttl};
		std::memcpy(ip.source, &tuple.source, sizeof(ip.source));
		std::memcpy(ip.destination, &tuple.destination, sizeof(ip.destination));
		append(frame, ip);
	} else {
		append(frame, nw_wire_ipv4{0x45, 0, NW_BE16(NW_IPV4_MIN_BYTES + segment.size()),
					   static_cast<__be16>(random_.bits()), 0, ttl, tuple.protocol, 0,
					   tuple.source.word_be[3], tuple.destination.word_be[3]});
	}
	frame.insert(frame.end(), segment.begin(), segment.end());
	return frame;
}

// The IPv4 checksum is computed after most changes, so that it does not hide them.
Frame RandomTraffic::next_frame()
{
	nw_tuple tuple = random_.pick(tuples_);
	if (random_.chance(3)) { // a link-local, multicast or loopback address
		nw_address &address = random_.chance(50) ? tuple.source : tuple.destination;
		address.word_be[nw_is_ipv6_address(&address) ? 0 : 3] =
			NW_BE32(random_.pick<__u32>({0xfe800000, 0xff020000, 0xe0000001, 0x7f000001}));
	}
	Frame frame = frame_of(tuple);
	const auto change_byte = [&] {
		std::uint8_t &byte = frame[random_.below(std::min(frame.size(), headers_limit_bytes))];
		byte = static_cast<std::uint8_t>(random_.pick<std::uint64_t>(
			{byte ^ 1U << random_.below(8), byte + 1U, byte - 1U, 0, random_.bits()}));
	};
	while (random_.chance(25))
		change_byte();
	fill_ip_checksum(frame);
	if (random_.chance(3))
		change_byte();
	if (random_.chance(8))
		frame.resize(random_.between(NW_ETHERNET_BYTES, static_cast<__u32>(frame.size()) + 20));
	return frame;
}

} // namespace neuwerk::xdp_test
