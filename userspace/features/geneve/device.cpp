// Implements device.h over netlink.
#include "features/geneve/device.h"

#include "abi/geneve.h"
#include "base/address.h"
#include "base/log.h"
#include "base/netlink/tables.h"
#include "base/text.h"
#include "controller/host/host.h"
#include "controller/host/netlink.h"

#include <linux/veth.h>
#include <net/if.h>

#include <algorithm>

namespace neuwerk::geneve {

namespace {

using netlink::Mac;
using netlink::Request;

constexpr const char *peer_name = NW_GENEVE_INTERFACE "-end";
constexpr Mac device_mac = NW_GENEVE_MAC, gateway_mac = NW_GENEVE_GATEWAY_MAC;
// All clients share this next hop, 169.254.60.81, so they need no neighbour entries. No packet has it.
constexpr Address gateway = ipv4(0xa9fe3c51);

template <typename Value>
std::string bytes_of(const Value &value)
{
	return {reinterpret_cast<const char *>(&value), sizeof value};
}

std::string attribute(std::uint16_t type, std::string payload)
{
	const nlattr header{static_cast<std::uint16_t>(sizeof header + payload.size()), type};
	payload.resize(NLA_ALIGN(payload.size()));
	return bytes_of(header) + payload;
}

// Request takes bytes only as a string, and appends a zero. Every value here ends with one.
void put_bytes(Request &request, std::uint16_t type, std::string bytes)
{
	static_assert(device_mac.back() == 0 && gateway_mac.back() == 0);
	bytes.pop_back();
	request.put(type, bytes);
}

Result<> change(const Request &request, const char *action, const std::string &object)
{
	return netlink::change(request, {}, action, object).transform([](bool) {});
}

struct Link {
	std::uint32_t index = 0, mtu_bytes = 0;
	bool is_up = false;
	Mac mac = {};
};

Link read_link(const char *name)
{
	Link link;
	(void)netlink::ask(netlink::link_request(RTM_GETLINK, name), [&](const netlink::Message &message) {
		const auto body = message.body<ifinfomsg>();
		const netlink::Attributes all = message.attributes<ifinfomsg>();
		link = {static_cast<std::uint32_t>(body.ifi_index), all.u32(IFLA_MTU),
			(body.ifi_flags & IFF_UP) != 0, all.get<Mac>(IFLA_ADDRESS).value_or(Mac{})};
	});
	return link;
}

Result<> create_pair()
{
	log::info("creating the interface " NW_GENEVE_INTERFACE);
	const std::string peer = bytes_of(ifinfomsg{}) + attribute(IFLA_IFNAME, text(peer_name, '\0'));
	Request request(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, ifinfomsg{});
	request.put(IFLA_IFNAME, std::string(NW_GENEVE_INTERFACE));
	put_bytes(request, IFLA_ADDRESS, bytes_of(device_mac));
	put_bytes(request, IFLA_LINKINFO,
		  attribute(IFLA_INFO_KIND, text("veth", '\0')) +
			  attribute(IFLA_INFO_DATA, attribute(VETH_INFO_PEER, peer)));
	return change(request, "create the veth", NW_GENEVE_INTERFACE);
}

Result<> bring_up(const char *name, std::uint32_t mtu_bytes)
{
	const Link link = read_link(name);
	if (link.is_up && link.mtu_bytes == mtu_bytes)
		return {};
	// The tunnel carries no IPv6. A kernel without IPv6 lacks the setting.
	(void)daemon::write_setting(text("/proc/sys/net/ipv6/conf/", name, "/disable_ipv6"), "1");
	Request request(RTM_SETLINK, 0, ifinfomsg{.ifi_flags = IFF_UP, .ifi_change = IFF_UP});
	request.put(IFLA_IFNAME, std::string(name)).put(IFLA_MTU, mtu_bytes);
	return change(request, "bring up", name);
}

Result<> ensure_gateway(std::uint32_t ifindex)
{
	const ndmsg body{
		.ndm_family = AF_INET, .ndm_ifindex = static_cast<int>(ifindex), .ndm_state = NUD_PERMANENT};
	Request request(RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, body);
	put_bytes(request.put(NDA_DST, gateway), NDA_LLADDR, bytes_of(gateway_mac));
	return change(request, "add the next hop of", NW_GENEVE_INTERFACE); // An equal entry causes no event.
}

Request route_request(std::uint16_t type, std::uint32_t ifindex, const Network &network)
{
	const rtmsg body{.rtm_family = AF_INET,
			 .rtm_dst_len = network.length,
			 .rtm_table = RT_TABLE_MAIN,
			 .rtm_protocol = RTPROT_STATIC,
			 .rtm_scope = RT_SCOPE_UNIVERSE,
			 .rtm_type = RTN_UNICAST,
			 .rtm_flags = RTNH_F_ONLINK};
	Request request(type, type == RTM_NEWROUTE ? NLM_F_CREATE | NLM_F_EXCL : 0, body);
	return request.put(RTA_DST, network.address).put(RTA_OIF, ifindex).put(RTA_GATEWAY, gateway);
}

Result<> add_route(std::uint32_t ifindex, const Network &network)
{
	const auto added = netlink::change(route_request(RTM_NEWROUTE, ifindex, network), {EEXIST},
					   "add the route to", format_network(network));
	if (added && !*added)
		return fail(ErrorKind::conflict,
			    text("the host has another route to the client network ", format_network(network),
				 ": remove it, so that replies take the tunnel"));
	return added.transform([](bool) {});
}

} // namespace

Result<std::uint32_t> ensure_device(std::uint32_t mtu_bytes)
{
	if (read_link(NW_GENEVE_INTERFACE).index == 0)
		NW_TRY(create_pair());
	const Link link = read_link(NW_GENEVE_INTERFACE);
	if (link.mac != device_mac)
		return fail(ErrorKind::conflict, "another program has created or changed " NW_GENEVE_INTERFACE
						 ": run `ip link delete " NW_GENEVE_INTERFACE "`");
	NW_TRY(bring_up(peer_name, mtu_bytes));
	NW_TRY(bring_up(NW_GENEVE_INTERFACE, mtu_bytes));
	return link.index;
}

// The new address comes first, because the kernel removes the routes with the last address.
Result<> set_address(std::uint32_t ifindex, const Address &address)
{
	const auto present = NW_TRY(netlink::list_addresses(ifindex, AF_INET));
	Result<> outcome;
	if (std::ranges::count(present, address, &netlink::InterfaceAddress::address) == 0)
		outcome = daemon::add_host_address(ifindex, address);
	for (const netlink::InterfaceAddress &old : present)
		if (outcome && old.address != address)
			outcome = daemon::remove_host_address(ifindex, old.address, old.prefix_length);
	return outcome;
}

Result<> set_routes(std::uint32_t ifindex, std::span<const Network> clients)
{
	std::vector<Network> present;
	NW_TRY(netlink::dump_matching(
		netlink::route_dump(ifindex, AF_INET), [&](const netlink::Message &route) {
			if (netlink::next_hop_of(route) == netlink::NextHop{ifindex, gateway})
				present.push_back(
					{netlink::address_of(route.attributes<rtmsg>().payload(RTA_DST)),
					 route.body<rtmsg>().rtm_dst_len});
		}));
	Result<> outcome = ensure_gateway(ifindex);
	const auto keep_first_error = [&](const Result<> &step) { outcome = outcome ? step : outcome; };
	for (const Network &network : clients)
		if (std::erase(present, network) == 0)
			keep_first_error(add_route(ifindex, network));
	for (const Network &stale : present)
		keep_first_error(change(route_request(RTM_DELROUTE, ifindex, stale), "remove the route to",
					format_network(stale)));
	return outcome;
}

bool has_device()
{
	return read_link(NW_GENEVE_INTERFACE).mac == device_mac;
}

Result<> remove_device()
{
	if (!has_device())
		return {};
	log::info("removing the interface " NW_GENEVE_INTERFACE);
	return change(netlink::link_request(RTM_DELLINK, NW_GENEVE_INTERFACE), "remove", NW_GENEVE_INTERFACE);
}

} // namespace neuwerk::geneve
