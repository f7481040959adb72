// Reads the headers of both families.
#include "dataplane/flows/fragment.h"

#include "policy/model/abi_address.h"
#include "path/options.h"

namespace neuwerk::dataplane {

namespace {

std::optional<Fragment> of_ipv4(nw_cursor cursor)
{
	const nw_wire_ipv4 *ip = nw_take_as(nw_wire_ipv4, &cursor);
	if (!ip || !nw_is_fragment(ip))
		return {};
	const std::uint16_t place = NW_HOST16(ip->fragment_be);
	return Fragment{{ipv4(NW_HOST32(ip->source_be)), ipv4(NW_HOST32(ip->destination_be)),
			 ip->identification_be, ip->protocol},
			(place & NW_FRAGMENT_OFFSET) * 8u,
			NW_HOST16(ip->total_bytes_be) - (ip->version_and_words & 15) * 4u,
			!(place & NW_FRAGMENT_MORE)};
}

std::optional<Fragment> of_ipv6(nw_cursor cursor)
{
	const nw_wire_ipv6 *ip = nw_take_as(nw_wire_ipv6, &cursor);
	if (!ip || NW_HOST16(ip->payload_bytes_be) > cursor.end - cursor.position)
		return {};
	const std::uint32_t bytes = NW_HOST16(ip->payload_bytes_be);
	nw_chain chain{{cursor.position, cursor.position + bytes}, bytes, ip->next_header};
	int count = 0;
	if (!nw_skip_options(&chain, &count) || chain.next != NW_HEADER_FRAGMENT)
		return {};
	nw_packet packet{};
	const nw_wire_fragment *header = nw_take_fragment_header(&chain, &packet);
	if (!packet.is_ipv6_fragment)
		return {};
	nw_copy_address(&packet.tuple.source, ip->source);
	nw_copy_address(&packet.tuple.destination, ip->destination);
	const std::uint32_t place = NW_HOST16(header->place_be);
	return Fragment{{model::from_abi(packet.tuple.source), model::from_abi(packet.tuple.destination),
			 header->identification_be, 0},
			place & NW_IPV6_FRAGMENT_OFFSET,
			chain.bytes,
			!(place & NW_IPV6_FRAGMENT_MORE)};
}

} // namespace

std::optional<Fragment> fragment_in(std::span<const std::uint8_t> frame)
{
	auto *bytes = const_cast<std::uint8_t *>(frame.data()); // a cursor could write; this one does not
	nw_cursor cursor{bytes, bytes + frame.size()};
	const nw_wire_ethernet *ethernet = nw_take_as(nw_wire_ethernet, &cursor);
	if (!ethernet)
		return {};
	return ethernet->ethertype_be == NW_BE16(NW_ETHERTYPE_IPV6) ? of_ipv6(cursor) : of_ipv4(cursor);
}

} // namespace neuwerk::dataplane
