// The kernel's view of network interfaces over libmnl.
#include "daemon/host/netlink.h"

#include "base/files.h"
#include "base/text.h"
#include "daemon/host/netlink_request.h"
#include "dataplane/nic/attachments.h"
#include "daemon/host/routes.h"

#include <arpa/inet.h>
#include <linux/if.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstring>

namespace neuwerk::daemon {

namespace {

using netlink::for_each_attribute;

constexpr int list_attempts = 10;

bool is_attached(const nlattr *xdp)
{
	bool attached = false;
	const auto *payload = static_cast<const char *>(mnl_attr_get_payload(xdp));
	for_each_attribute(payload, payload + mnl_attr_get_payload_len(xdp), [&](const nlattr *attribute) {
		if (mnl_attr_get_type(attribute) == IFLA_XDP_ATTACHED)
			attached = mnl_attr_get_u8(attribute) != XDP_ATTACHED_NONE;
	});
	return attached;
}

int on_link(const nlmsghdr *message, void *data)
{
	auto &port = *static_cast<PortFacts *>(data);
	const auto *link = static_cast<const ifinfomsg *>(mnl_nlmsg_get_payload(message));
	port.index = static_cast<std::uint32_t>(link->ifi_index);
	port.up = (link->ifi_flags & IFF_UP) != 0;
	port.has_carrier = (link->ifi_flags & IFF_LOWER_UP) != 0;
	for_each_attribute(message, sizeof(*link), [&](const nlattr *attribute) {
		if (mnl_attr_get_type(attribute) == IFLA_MTU)
			port.mtu = mnl_attr_get_u32(attribute);
		if (mnl_attr_get_type(attribute) == IFLA_ADDRESS &&
		    mnl_attr_get_payload_len(attribute) == port.mac.size())
			std::memcpy(port.mac.data(), mnl_attr_get_payload(attribute), port.mac.size());
		if (mnl_attr_get_type(attribute) == IFLA_XDP)
			port.has_xdp = is_attached(attribute);
	});
	return MNL_CB_OK;
}

struct AddressList {
	std::uint8_t family;
	std::uint32_t index;
	std::vector<PortAddress> &addresses;
};

int on_address(const nlmsghdr *message, void *data)
{
	auto &list = *static_cast<AddressList *>(data);
	std::optional<Address> own;
	const auto *entry = static_cast<const ifaddrmsg *>(mnl_nlmsg_get_payload(message));
	for_each_attribute(message, sizeof(*entry), [&](const nlattr *attribute) {
		// IFA_LOCAL is ours; IFA_ADDRESS is the peer's on a point-to-point link. Elsewhere IPv6 has
		// only that.
		if (mnl_attr_get_type(attribute) == IFA_LOCAL ||
		    (mnl_attr_get_type(attribute) == IFA_ADDRESS && !own))
			own = netlink::address_in(attribute);
	});
	if (own && entry->ifa_family == list.family && entry->ifa_index == list.index)
		list.addresses.push_back({*own, entry->ifa_prefixlen, entry->ifa_scope == RT_SCOPE_UNIVERSE});
	return MNL_CB_OK;
}

// One question each, however many interfaces and addresses the host has beside ours. What changes between the
// two is reported by the watch, and the facts are read again.
Result<> read_link(PortFacts &port)
{
	netlink::Request request(RTM_GETLINK, NLM_F_ACK);
	(void)request.body<ifinfomsg>();
	mnl_attr_put_strz(request.header(), IFLA_IFNAME, port.interface.c_str());
	const auto error = netlink::ask(request, on_link, &port);
	if (!error)
		return tl::unexpected(error.error());
	if (*error != 0 && *error != ENODEV && *error != ERANGE) // ERANGE: longer than any name can be
		return tl::unexpected(system_error("netlink: link", port.interface, *error));
	port.has_xdp = port.has_xdp || (port.index != 0 && dataplane::tc_program_id(port.index) != 0);
	return {};
}

// A list that changed while the kernel wrote it (EINTR) is asked for again.
Result<> read_addresses(PortFacts &port, std::uint8_t family)
{
	AddressList list{family, port.index, family == AF_INET ? port.addresses : port.ipv6_addresses};
	for (int left = list_attempts;; left--) {
		list.addresses.clear();
		netlink::Request request(RTM_GETADDR, NLM_F_DUMP);
		auto &body = request.body<ifaddrmsg>();
		body.ifa_family = family;
		body.ifa_index = port.index;
		const auto error = netlink::ask(request, on_address, &list, true);
		if (!error)
			return tl::unexpected(error.error());
		if (*error == 0 || *error == ENODEV)
			return {};
		if (*error != EINTR || left == 0)
			return tl::unexpected(system_error("netlink: addresses of", port.interface, *error));
	}
}

int on_route(const nlmsghdr *message, void *data)
{
	const auto *route = static_cast<const rtmsg *>(mnl_nlmsg_get_payload(message));
	for_each_attribute(message, sizeof(*route), [&](const nlattr *attribute) {
		if (netlink::is_gateway(attribute) && route->rtm_type == RTN_UNICAST)
			*static_cast<Address *>(data) = netlink::gateway_in(attribute);
	});
	return MNL_CB_OK;
}

// Without a route the kernel has an error, and the port no gateway.
Result<> read_gateway(PortFacts &port, IpFamily family)
{
	netlink::Request request(RTM_GETROUTE, NLM_F_ACK);
	auto &body = request.body<rtmsg>();
	const Address destination = internet_address(family);
	body.rtm_family = destination.is_ipv4() ? AF_INET : AF_INET6;
	body.rtm_dst_len = destination.bit_count();
	request.put(RTA_DST, destination);
	mnl_attr_put_u32(request.header(), RTA_OIF, port.index);
	const auto error =
		netlink::ask(request, on_route, destination.is_ipv4() ? &port.gateway : &port.ipv6_gateway);
	return error ? Result<>{} : tl::unexpected(error.error());
}

// Only routes show what a port without an IPv4 address carries. The tables are walked only if the default
// routes do not tell.
Result<> read_routes(PortFacts &port, bool with_ipv6)
{
	if (auto read = read_gateway(port, IpFamily::ipv4); !read)
		return read;
	if (std::ranges::any_of(port.addresses, &PortAddress::global))
		return {};
	port.is_unnumbered = !port.gateway.is_ipv4();
	if (!port.is_unnumbered) {
		const auto gateway = kernel_routes().gateway_on(port.index, true, IpFamily::ipv4);
		if (!gateway)
			return tl::unexpected(gateway.error());
		// Unspecified: a multipath route or a nexthop object.
		port.is_unnumbered = *gateway && (!(*gateway)->is_ipv4() || (*gateway)->is_unspecified());
	}
	if (!with_ipv6)
		return {};
	if (auto read = read_gateway(port, IpFamily::ipv6); !read)
		return read;
	port.has_ipv6_route = !port.ipv6_gateway.is_unspecified();
	if (port.has_ipv6_route)
		return {};
	const auto gateway = kernel_routes().gateway_on(port.index, true, IpFamily::ipv6);
	if (!gateway)
		return tl::unexpected(gateway.error());
	port.has_ipv6_route = gateway->has_value();
	return {};
}

Result<int> change_host_address(std::uint16_t type, std::uint16_t flags, std::uint32_t interface_index,
				Address address)
{
	netlink::Request request(type, static_cast<std::uint16_t>(NLM_F_ACK | flags));
	auto &entry = request.body<ifaddrmsg>();
	entry.ifa_family = AF_INET;
	entry.ifa_prefixlen = 32;
	entry.ifa_scope = RT_SCOPE_UNIVERSE;
	entry.ifa_index = interface_index;
	request.put(IFA_LOCAL, address);
	request.put(IFA_ADDRESS, address);
	return netlink::ask(request, nullptr, nullptr);
}

} // namespace

Result<Facts> read_facts(const std::vector<std::string> &interfaces, bool with_ipv6)
{
	Facts facts;
	for (const std::string &name : interfaces) {
		PortFacts port{.interface = name,
			       .index = 0,
			       .mtu = 0,
			       .up = false,
			       .has_xdp = false,
			       .addresses = {}};
		if (auto link = read_link(port); !link)
			return tl::unexpected(link.error());
		if (port.index != 0) {
			if (auto addresses = read_addresses(port, AF_INET); !addresses)
				return tl::unexpected(addresses.error());
			if (auto addresses = with_ipv6 ? read_addresses(port, AF_INET6) : Result<>();
			    !addresses)
				return tl::unexpected(addresses.error());
			if (auto routes = read_routes(port, with_ipv6); !routes)
				return tl::unexpected(routes.error());
		}
		facts.push_back(std::move(port));
	}
	return facts;
}

Result<> add_host_address(std::uint32_t interface_index, Address address)
{
	const auto error =
		change_host_address(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, interface_index, address);
	if (!error)
		return tl::unexpected(error.error());
	if (*error != 0 && *error != EEXIST)
		return tl::unexpected(system_error("add address", format_address(address), *error));
	return {};
}

Result<> remove_host_address(std::uint32_t interface_index, Address address)
{
	const auto error = change_host_address(RTM_DELADDR, 0, interface_index, address);
	if (!error)
		return tl::unexpected(error.error());
	if (*error != 0 && *error != EADDRNOTAVAIL && *error != ENODEV)
		return tl::unexpected(system_error("remove address", format_address(address), *error));
	return {};
}

Result<AddressWatch> AddressWatch::open()
{
	Fd watch(socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE));
	sockaddr_nl local{};
	local.nl_family = AF_NETLINK;
	local.nl_groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
	if (!watch || bind(watch.get(), reinterpret_cast<const sockaddr *>(&local), sizeof(local)) != 0)
		return tl::unexpected(system_error("netlink", "watch addresses", errno));
	return AddressWatch(std::move(watch));
}

void AddressWatch::drain()
{
	std::array<char, 32768> buffer;
	// An overrun (ENOBUFS) loses reports, not changes: the facts are read anew either way.
	while (recv(socket_.get(), buffer.data(), buffer.size(), 0) > 0 || errno == ENOBUFS || errno == EINTR)
		;
}

} // namespace neuwerk::daemon
