// Reads the state of the data ports from the kernel, and changes their addresses.
#include "controller/host/netlink.h"

#include "base/files.h"
#include "base/helper/helper.h"
#include "base/text.h"
#include "dataplane/nic/attachments.h"
#include "controller/host/routes.h"
#include "base/netlink/tables.h"

#include <net/if.h>
#include <net/if_arp.h>

#include <algorithm>
#include <cerrno>

namespace neuwerk::daemon {

namespace {

constexpr unsigned carrier_flag = 1U << 16; // IFF_LOWER_UP; linux/if.h conflicts with net/if.h.

// Each request names one interface, so other interfaces cost nothing. HostWatch reports a change between
// two requests.
Result<> read_link(DataPortState &port)
{
	const auto parse = [&](const netlink::Message &message) {
		const auto link = message.body<ifinfomsg>();
		const auto attributes = message.attributes<ifinfomsg>();
		const netlink::Attributes xdp{attributes.payload(IFLA_XDP)};
		port.index = static_cast<std::uint32_t>(link.ifi_index);
		port.up = (link.ifi_flags & IFF_UP) != 0;
		port.has_carrier = (link.ifi_flags & carrier_flag) != 0;
		port.has_neighbours = link.ifi_type != ARPHRD_NONE && link.ifi_type != ARPHRD_PPP;
		port.mtu = attributes.u32(IFLA_MTU);
		port.mac = attributes.get<netlink::Mac>(IFLA_ADDRESS).value_or(port.mac);
		port.has_xdp = xdp.get<std::uint8_t>(IFLA_XDP_ATTACHED).value_or(XDP_ATTACHED_NONE) !=
			       XDP_ATTACHED_NONE;
	};
	const auto error = NW_TRY(netlink::ask(netlink::link_request(RTM_GETLINK, port.interface), parse));
	if (error != 0 && error != ENODEV && error != ERANGE) // ERANGE: longer than any name can be
		return std::unexpected(system_error("netlink: link", port.interface, error));
	port.has_xdp = port.has_xdp || (port.index != 0 && dataplane::tc_program_id(port.index) != 0);
	return {};
}

Result<> read_addresses(DataPortState &port, std::uint8_t family)
{
	auto &addresses = family == AF_INET ? port.addresses : port.ipv6_addresses;
	return netlink::list_addresses(port.index, family).transform([&](const auto &listed) {
		for (const netlink::InterfaceAddress &each : listed)
			addresses.push_back({each.address, each.prefix_length, each.is_global,
					     each.peer == each.address ? Address() : each.peer});
	});
}

// Without a route, the kernel returns an error and the port has no gateway.
Result<> read_gateway(DataPortState &port, IpFamily family)
{
	const auto request = netlink::route_lookup(internet_address(family)).put(RTA_OIF, port.index);
	const auto error = netlink::ask(request, [&](const netlink::Message &route) {
		if (const auto hop = netlink::next_hop_of(route))
			(family == IpFamily::ipv4 ? port.gateway : port.ipv6_gateway) = hop->gateway;
	});
	return error ? Result<>{} : std::unexpected(error.error());
}

// Only routes show what a port without an IPv4 address carries. The tables are walked only if the default
// routes are inconclusive.
Result<> read_routes(DataPortState &port, bool with_ipv6)
{
	NW_TRY(read_gateway(port, IpFamily::ipv4));
	if (std::ranges::any_of(port.addresses, &PortAddress::global))
		return {};
	port.is_unnumbered = !port.gateway.is_ipv4();
	if (!port.is_unnumbered) {
		const auto gateway = NW_TRY(kernel_routes().gateway_on(port.index, true, IpFamily::ipv4));
		// Unspecified: a multipath route or a nexthop object.
		port.is_unnumbered = gateway && (!gateway->is_ipv4() || gateway->is_unspecified());
	}
	if (!with_ipv6)
		return {};
	NW_TRY(read_gateway(port, IpFamily::ipv6));
	port.has_ipv6_route = !port.ipv6_gateway.is_unspecified();
	if (port.has_ipv6_route)
		return {};
	const auto gateway = NW_TRY(kernel_routes().gateway_on(port.index, true, IpFamily::ipv6));
	port.has_ipv6_route = gateway.has_value();
	return {};
}

netlink::Request address_request(std::uint16_t type, std::uint16_t flags, std::uint32_t index,
				 Address address, std::uint8_t length)
{
	const ifaddrmsg body{.ifa_family = static_cast<std::uint8_t>(address.is_ipv4() ? AF_INET : AF_INET6),
			     .ifa_prefixlen = length == 0 ? address.bit_count() : length,
			     .ifa_flags = static_cast<std::uint8_t>(address.is_ipv4() ? 0 : IFA_F_NODAD),
			     .ifa_scope = RT_SCOPE_UNIVERSE,
			     .ifa_index = index};
	return netlink::Request(type, flags, body).put(IFA_LOCAL, address).put(IFA_ADDRESS, address);
}

} // namespace

Result<Facts> read_port_states(const std::vector<std::string> &interfaces, bool with_ipv6)
{
	Facts facts;
	for (const std::string &name : interfaces) {
		DataPortState port{.interface = name,
				   .index = 0,
				   .mtu = 0,
				   .up = false,
				   .has_xdp = false,
				   .addresses = {}};
		NW_TRY(read_link(port));
		if (port.index != 0) {
			NW_TRY(read_addresses(port, AF_INET));
			NW_TRY(with_ipv6 ? read_addresses(port, AF_INET6) : Result<>());
			NW_TRY(read_routes(port, with_ipv6));
		}
		facts.push_back(std::move(port));
	}
	return facts;
}

std::int64_t read_lease_expiry_s(const std::vector<std::string> &interfaces, std::int64_t now_s)
{
	std::optional<std::uint32_t> shortest_s;
	for (const std::string &name : interfaces) {
		const std::uint32_t index = if_nametoindex(name.c_str());
		if (index == 0)
			continue;
		if (const auto addresses = netlink::list_addresses(index, AF_INET))
			for (const netlink::InterfaceAddress &each : *addresses)
				if (each.is_global && each.lifetime_s)
					shortest_s =
						std::min(*each.lifetime_s, shortest_s.value_or(UINT32_MAX));
	}
	return shortest_s ? now_s + *shortest_s : 0;
}

Result<> add_host_address(std::uint32_t interface_index, Address address, std::uint8_t length)
{
	if (helper::is_connected())
		return helper::call(helper::ChangeAddress{interface_index, address, true});
	const auto request =
		address_request(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, interface_index, address, length);
	return netlink::change(request, {EEXIST}, "add address", format_address(address)).transform([](bool) {
	});
}

Result<> remove_host_address(std::uint32_t interface_index, Address address, std::uint8_t length)
{
	if (helper::is_connected())
		return helper::call(helper::ChangeAddress{interface_index, address, false});
	const auto request = address_request(RTM_DELADDR, 0, interface_index, address, length);
	return netlink::change(request, {EADDRNOTAVAIL, ENODEV}, "remove address", format_address(address))
		.transform([](bool) {});
}

} // namespace neuwerk::daemon
