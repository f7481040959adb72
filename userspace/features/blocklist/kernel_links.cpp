// Asks the kernel about neighbours and routes, and sends ARP probes to one neighbour.
#include "features/blocklist/neighbours.h"

#include "base/helper/helper.h"

#include <net/if.h>
#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <poll.h>

#include <algorithm>

namespace neuwerk::daemon {

using netlink::Neighbour;

namespace {

constexpr auto probe_timeout = std::chrono::milliseconds(200);
constexpr int read_limit_count = 1024;
constexpr Address dummy_address = ipv4(0xc0000008); // 192.0.0.8, which no host has (RFC 7600)

std::string interface_name(std::uint32_t ifindex)
{
	std::array<char, IF_NAMESIZE> name{};
	return if_indextoname(ifindex, name.data()) ? name.data() : "";
}

bool has_gateway(std::span<const Neighbour> entries)
{
	bool is_found = false;
	const auto check_route = [&](const netlink::Message &route) {
		std::vector<netlink::NextHop> hops = netlink::multipath_of(route);
		hops.push_back(netlink::next_hop_of(route).value_or(netlink::NextHop()));
		for (const netlink::NextHop &hop : hops)
			is_found = is_found ||
				   std::ranges::count(entries, hop.gateway, &Neighbour::address) != 0;
	};
	for (const std::uint8_t family : {AF_INET, AF_INET6})
		if (!netlink::dump_matching(netlink::route_dump(entries[0].ifindex, family, RT_TABLE_UNSPEC),
					    check_route, is_found) ||
		    is_found)
			return true; // In doubt, a block does not spread.
	return false;
}

std::set<Address> read_claims(const Fd &socket, std::span<const Neighbour> entries)
{
	std::set<Address> claimed;
	const auto until = std::chrono::steady_clock::now() + probe_timeout;
	pollfd readable{socket.get(), POLLIN, 0};
	for (int count = 0; claimed.size() < entries.size() && count < read_limit_count; count++) {
		const auto left_ms =
			(until - std::chrono::steady_clock::now()) / std::chrono::milliseconds(1);
		if (left_ms < 0 || poll(&readable, 1, static_cast<int>(left_ms)) <= 0)
			break;
		ether_arp reply{};
		if (recv(socket.get(), &reply, sizeof reply, MSG_DONTWAIT) != sizeof reply ||
		    reply.arp_op != htons(ARPOP_REPLY) || std::to_array(reply.arp_sha) != entries[0].mac)
			continue;
		const Address sender =
			netlink::address_of({reinterpret_cast<const char *>(reply.arp_spa), 4});
		if (sender == dummy_address)
			return {};
		// A proxy does answer the kernel's own requests, which have a sender address.
		if (std::ranges::count(reply.arp_tpa, 0) == 4 ||
		    std::ranges::equal(reply.arp_tpa, reply.arp_spa))
			if (std::ranges::count(entries, sender, &Neighbour::address) != 0)
				claimed.insert(sender);
	}
	return claimed;
}

// The first probe is for an address of nobody. It exposes a router that answers every request.
std::set<Address> probe(std::span<const Neighbour> entries)
{
	const Fd socket(::socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	sockaddr_ll link{.sll_family = AF_PACKET,
			 .sll_protocol = htons(ETH_P_ARP),
			 .sll_ifindex = static_cast<int>(entries[0].ifindex)};
	auto *address = reinterpret_cast<sockaddr *>(&link);
	socklen_t link_bytes = sizeof link;
	if (bind(socket.get(), address, sizeof link) != 0 ||
	    getsockname(socket.get(), address, &link_bytes) != 0)
		return {};
	ether_arp request{
		.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, 4, htons(ARPOP_REQUEST)}};
	std::copy_n(link.sll_addr, ETH_ALEN, request.arp_sha);
	std::ranges::copy(entries[0].mac.value_or(netlink::Mac()), link.sll_addr);
	const auto send_for = [&](const Address &target) {
		const std::uint32_t target_be = htonl(target.to_ipv4());
		std::memcpy(request.arp_tpa, &target_be, sizeof target_be);
		(void)sendto(socket.get(), &request, sizeof request, MSG_DONTWAIT, address, sizeof link);
	};
	send_for(dummy_address);
	std::ranges::for_each(entries, send_for, &Neighbour::address);
	return read_claims(socket, entries);
}

void solicit(const Address &address)
{
	auto socket = netlink::Socket::open();
	if (!socket || address.is_link_local())
		return;
	std::optional<netlink::NextHop> hop;
	socket->ask(netlink::route_lookup(address),
		    [&](const netlink::Message &route) { hop = netlink::next_hop_of(route); });
	if (!hop || hop->ifindex == 0 || !hop->gateway.is_unspecified())
		return;
	solicit_neighbour(hop->ifindex, address);
}

} // namespace

void solicit_neighbour(std::uint32_t ifindex, const Address &address)
{
	if (helper::is_connected())
		return (void)helper::call(
			helper::AskNeighbour{helper::NeighbourAction::solicit, ifindex, address});
	auto socket = netlink::Socket::open();
	if (!socket)
		return;
	const netlink::NeighbourEntry entry{*socket, ifindex, address};
	if (const auto known = entry.read(); known && known->state == NUD_FAILED && !known->is_managed)
		entry.remove();
	(void)entry.create_and_solicit();
}

LinkAccess kernel_links()
{
	return {netlink::list_neighbours, interface_name, has_gateway, probe, solicit};
}

} // namespace neuwerk::daemon
