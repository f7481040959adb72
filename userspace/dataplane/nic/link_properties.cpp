// Implements link_properties.h with the netlink family "netdev" for XDP, and rtnetlink for the rest.
#include "dataplane/nic/link_properties.h"

#include "base/netlink/tables.h"

#include <arpa/inet.h>
#include <linux/genetlink.h>
#include <linux/if_ether.h>
#include <linux/pkt_sched.h>

#include <algorithm>

namespace neuwerk::dataplane {

namespace {

// From linux/netdev.h, which Debian 12 lacks.
constexpr std::uint8_t netdev_get_device = 1;
constexpr std::uint16_t netdev_ifindex = 1, netdev_xdp_features = 3;
constexpr std::uint64_t feature_redirect = 1 << 1, feature_transmit = 1 << 2; // enum netdev_xdp_act
constexpr std::uint64_t feature_receive_buffers = 1 << 5, feature_transmit_buffers = 1 << 6;

netlink::Request generic_request(std::uint16_t family, std::uint8_t command)
{
	return {family, 0, genlmsghdr{.cmd = command, .version = 1}};
}

struct Link {
	std::uint32_t index;
	std::uint32_t master;
	std::uint32_t below; // 0: none in this network namespace
	std::string name;
};

std::vector<Link> list_links()
{
	std::vector<Link> links;
	(void)netlink::ask({RTM_GETLINK, NLM_F_DUMP, ifinfomsg{}}, [&](const netlink::Message &message) {
		const auto attributes = message.attributes<ifinfomsg>();
		links.push_back({static_cast<std::uint32_t>(message.body<ifinfomsg>().ifi_index),
				 attributes.u32(IFLA_MASTER),
				 attributes.find(IFLA_LINK_NETNSID) ? 0 : attributes.u32(IFLA_LINK),
				 std::string(attributes.text(IFLA_IFNAME))});
	});
	return links;
}

} // namespace

std::optional<XdpFeatures> xdp_features(std::uint32_t index)
{
	auto socket = netlink::Socket::open(NETLINK_GENERIC);
	if (!socket)
		return {};
	const auto read = [&]<typename Number>(const netlink::Request &request, std::uint16_t type,
					       std::optional<Number> &into) {
		socket->ask(request, [&](const netlink::Message &message) {
			into = message.attributes<genlmsghdr>().get<Number>(type);
		});
	};
	std::optional<std::uint16_t> family;
	std::optional<std::uint64_t> bits;
	read(generic_request(GENL_ID_CTRL, CTRL_CMD_GETFAMILY).put(CTRL_ATTR_FAMILY_NAME, "netdev"),
	     CTRL_ATTR_FAMILY_ID, family);
	if (family)
		read(generic_request(*family, netdev_get_device).put(netdev_ifindex, index),
		     netdev_xdp_features, bits);
	if (!bits)
		return {};
	return XdpFeatures{.redirects = (*bits & feature_redirect) != 0,
			   .receives_multi_buffer = (*bits & feature_receive_buffers) != 0,
			   .transmits = (*bits & feature_transmit) != 0,
			   .transmits_multi_buffer = (*bits & feature_transmit_buffers) != 0};
}

std::optional<Vlan> vlan_of(const std::string &interface)
{
	std::optional<Vlan> found;
	(void)netlink::ask(netlink::link_request(RTM_GETLINK, interface), [&](const netlink::Message &link) {
		const auto attributes = link.attributes<ifinfomsg>();
		const netlink::Attributes info{attributes.payload(IFLA_LINKINFO)},
			data{info.payload(IFLA_INFO_DATA)};
		if (info.text(IFLA_INFO_KIND) == "vlan" && !attributes.find(IFLA_LINK_NETNSID))
			found = {attributes.u32(IFLA_LINK),
				 data.get<std::uint16_t>(IFLA_VLAN_ID).value_or(0)};
	});
	return found;
}

std::string shaper_of(std::uint32_t index)
{
	static constexpr std::string_view shapers[] = {"cake", "cbq", "hfsc", "htb", "netem", "tbf"};
	std::string found;
	const tcmsg device{.tcm_ifindex = static_cast<int>(index)};
	(void)netlink::ask({RTM_GETQDISC, NLM_F_DUMP, device}, [&](const netlink::Message &message) {
		const std::string_view kind = message.attributes<tcmsg>().text(TCA_KIND);
		if (message.body<tcmsg>().tcm_ifindex == device.tcm_ifindex &&
		    std::ranges::count(shapers, kind) != 0)
			found = kind;
	});
	return found;
}

std::vector<TcFilter> tc_filters(std::uint32_t index)
{
	std::vector<TcFilter> filters;
	for (const std::uint32_t direction : {TC_H_MIN_INGRESS, TC_H_MIN_EGRESS}) {
		const tcmsg hook{.tcm_ifindex = static_cast<int>(index),
				 .tcm_parent = TC_H_MAKE(TC_H_CLSACT, direction)};
		(void)netlink::ask({RTM_GETTFILTER, NLM_F_DUMP, hook}, [&](const netlink::Message &message) {
			const auto found = message.body<tcmsg>();
			const bool is_bpf = message.attributes<tcmsg>().text(TCA_KIND) == "bpf";
			filters.push_back({direction == TC_H_MIN_INGRESS,
					   static_cast<std::uint16_t>(TC_H_MAJ(found.tcm_info) >> 16),
					   is_bpf && TC_H_MIN(found.tcm_info) == htons(ETH_P_ALL),
					   found.tcm_handle});
		});
	}
	return filters;
}

std::vector<std::string> lower_interfaces(std::uint32_t index)
{
	const std::vector<Link> links = list_links();
	std::vector<std::uint32_t> above{index};
	std::vector<std::string> names;
	for (std::size_t i = 0; i < above.size(); i++) {
		const auto self = std::ranges::find(links, above[i], &Link::index);
		for (const Link &link : links) {
			const bool is_below = link.master == above[i] ||
					      (i == 0 && self != links.end() && self->below == link.index);
			if (!is_below || std::ranges::find(above, link.index) != above.end())
				continue;
			above.push_back(link.index);
			names.push_back(link.name);
		}
	}
	return names;
}

} // namespace neuwerk::dataplane
