// Implements link_facts.h with libmnl: the family "netdev" for XDP, and rtnetlink for the rest.
#include "dataplane/nic/link_facts.h"

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <linux/genetlink.h>
#include <linux/if_ether.h>
#include <linux/if_link.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <net/if.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>

namespace neuwerk::dataplane {

namespace {

// linux/netdev.h, which Debian 12 has not.
constexpr std::uint8_t netdev_get_device = 1;
constexpr std::uint16_t netdev_ifindex = 1, netdev_xdp_features = 3;
constexpr std::uint64_t feature_redirect = 1 << 1, feature_transmit = 1 << 2; // enum netdev_xdp_act
constexpr std::uint64_t feature_receive_buffers = 1 << 5, feature_transmit_buffers = 1 << 6;

using OnMessage = std::function<void(const nlmsghdr *)>;

class Request {
public:
	Request(std::uint16_t type, std::uint16_t flags)
	{
		nlmsghdr *made = mnl_nlmsg_put_header(bytes_.data());
		made->nlmsg_type = type;
		made->nlmsg_flags = NLM_F_REQUEST | flags;
	}
	nlmsghdr *header()
	{
		return reinterpret_cast<nlmsghdr *>(bytes_.data());
	}

private:
	alignas(nlmsghdr) std::array<char, 256> bytes_{};
};

int give(const nlmsghdr *message, void *on_message)
{
	(*static_cast<const OnMessage *>(on_message))(message);
	return MNL_CB_OK;
}

// Every message of the answer; none when the kernel refuses.
void ask(int family, Request request, OnMessage on_message)
{
	const std::unique_ptr<mnl_socket, int (*)(mnl_socket *)> socket(mnl_socket_open(family),
									mnl_socket_close);
	if (!socket || mnl_socket_bind(socket.get(), 0, MNL_SOCKET_AUTOPID) < 0 ||
	    mnl_socket_sendto(socket.get(), request.header(), request.header()->nlmsg_len) < 0)
		return;
	std::array<char, 32768> buffer; // what the kernel sends at once
	for (int outcome = MNL_CB_OK; outcome > MNL_CB_STOP;) {
		const ssize_t bytes = mnl_socket_recvfrom(socket.get(), buffer.data(), buffer.size());
		if (bytes <= 0)
			return;
		outcome = mnl_cb_run(buffer.data(), static_cast<std::size_t>(bytes), 0, 0, give, &on_message);
	}
}

const nlattr *find(const nlmsghdr *message, unsigned header_bytes, std::uint16_t type)
{
	const auto *end = static_cast<const char *>(mnl_nlmsg_get_payload_tail(message));
	auto *attribute = static_cast<const nlattr *>(mnl_nlmsg_get_payload_offset(message, header_bytes));
	for (; mnl_attr_ok(attribute, static_cast<int>(end - reinterpret_cast<const char *>(attribute)));
	     attribute = mnl_attr_next(attribute))
		if (mnl_attr_get_type(attribute) == type)
			return attribute;
	return nullptr;
}

Request generic_request(std::uint16_t family, std::uint8_t command)
{
	Request request(family, NLM_F_ACK);
	auto *generic =
		static_cast<genlmsghdr *>(mnl_nlmsg_put_extra_header(request.header(), sizeof(genlmsghdr)));
	generic->cmd = command;
	generic->version = 1;
	return request;
}

Request link_request(std::uint16_t type, const std::string &name)
{
	Request request(type, NLM_F_ACK);
	mnl_nlmsg_put_extra_header(request.header(), sizeof(ifinfomsg));
	mnl_attr_put_strz(request.header(), IFLA_IFNAME, name.substr(0, IF_NAMESIZE).c_str());
	return request;
}

struct Link {
	std::uint32_t index;
	std::uint32_t master;
	std::uint32_t below; // 0: none in this network namespace
	std::string name;
};

std::vector<Link> list_links()
{
	Request request(RTM_GETLINK, NLM_F_DUMP);
	mnl_nlmsg_put_extra_header(request.header(), sizeof(ifinfomsg));
	std::vector<Link> links;
	ask(NETLINK_ROUTE, request, [&](const nlmsghdr *message) {
		const auto *info = static_cast<const ifinfomsg *>(mnl_nlmsg_get_payload(message));
		const auto number = [&](std::uint16_t type) {
			const nlattr *found = find(message, sizeof(ifinfomsg), type);
			return found ? mnl_attr_get_u32(found) : 0;
		};
		const nlattr *name = find(message, sizeof(ifinfomsg), IFLA_IFNAME);
		const bool is_elsewhere = find(message, sizeof(ifinfomsg), IFLA_LINK_NETNSID) != nullptr;
		links.push_back({static_cast<std::uint32_t>(info->ifi_index), number(IFLA_MASTER),
				 is_elsewhere ? 0 : number(IFLA_LINK), name ? mnl_attr_get_str(name) : ""});
	});
	return links;
}

} // namespace

std::optional<XdpFeatures> xdp_features(std::uint32_t index)
{
	std::uint16_t family = 0;
	Request request = generic_request(GENL_ID_CTRL, CTRL_CMD_GETFAMILY);
	mnl_attr_put_strz(request.header(), CTRL_ATTR_FAMILY_NAME, "netdev");
	ask(NETLINK_GENERIC, request, [&](const nlmsghdr *message) {
		if (const nlattr *found = find(message, sizeof(genlmsghdr), CTRL_ATTR_FAMILY_ID))
			family = mnl_attr_get_u16(found);
	});
	if (!family)
		return {};
	std::optional<XdpFeatures> features;
	request = generic_request(family, netdev_get_device);
	mnl_attr_put_u32(request.header(), netdev_ifindex, index);
	ask(NETLINK_GENERIC, request, [&](const nlmsghdr *message) {
		const nlattr *found = find(message, sizeof(genlmsghdr), netdev_xdp_features);
		if (!found)
			return;
		const auto has = [bits = mnl_attr_get_u64(found)](std::uint64_t bit) {
			return (bits & bit) != 0;
		};
		features = {.redirects = has(feature_redirect),
			    .receives_multi_buffer = has(feature_receive_buffers),
			    .transmits = has(feature_transmit),
			    .transmits_multi_buffer = has(feature_transmit_buffers)};
	});
	return features;
}

std::optional<std::uint32_t> link_attribute(const std::string &name, std::uint16_t type)
{
	std::optional<std::uint32_t> value;
	ask(NETLINK_ROUTE, link_request(RTM_GETLINK, name), [&](const nlmsghdr *message) {
		if (const nlattr *found = find(message, sizeof(ifinfomsg), type))
			value = mnl_attr_get_u32(found);
	});
	return value;
}

void set_link_attribute(const std::string &name, std::uint16_t type, std::uint32_t value)
{
	Request request = link_request(RTM_SETLINK, name);
	mnl_attr_put_u32(request.header(), type, value);
	ask(NETLINK_ROUTE, request, [](const nlmsghdr *) {});
}

std::vector<TcFilter> tc_filters(std::uint32_t index)
{
	std::vector<TcFilter> filters;
	for (const std::uint32_t direction : {TC_H_MIN_INGRESS, TC_H_MIN_EGRESS}) {
		Request request(RTM_GETTFILTER, NLM_F_DUMP);
		auto *filter =
			static_cast<tcmsg *>(mnl_nlmsg_put_extra_header(request.header(), sizeof(tcmsg)));
		filter->tcm_ifindex = static_cast<int>(index);
		filter->tcm_parent = TC_H_MAKE(TC_H_CLSACT, direction);
		ask(NETLINK_ROUTE, request, [&](const nlmsghdr *message) {
			const auto *found = static_cast<const tcmsg *>(mnl_nlmsg_get_payload(message));
			const std::uint32_t info = found->tcm_info;
			const nlattr *kind = find(message, sizeof(tcmsg), TCA_KIND);
			filters.push_back({direction == TC_H_MIN_INGRESS,
					   static_cast<std::uint16_t>(TC_H_MAJ(info) >> 16),
					   kind && std::string_view(mnl_attr_get_str(kind)) == "bpf" &&
						   TC_H_MIN(info) == htons(ETH_P_ALL),
					   found->tcm_handle});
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
