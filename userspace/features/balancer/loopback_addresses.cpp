// Adds and removes the balancer's addresses over netlink, and records them for `neuwerkd uninstall`.
#include "features/balancer/loopback_addresses.h"

#include "base/log.h"
#include "base/netlink/tables.h"
#include "base/text.h"
#include "controller/host/host.h"
#include "controller/host/netlink.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t loopback_ifindex = 1;
constexpr std::string_view added_key_prefix = "balancer-address:";

// The host scope (IPv4) and a preferred lifetime of 0 (IPv6) keep the kernel from choosing the address as the
// source of a connection. The balancer could deliver the replies to another node.
Result<> add_to_loopback(const Address &address)
{
	const bool is_ipv4 = address.is_ipv4();
	const ifaddrmsg body{.ifa_family = static_cast<std::uint8_t>(is_ipv4 ? AF_INET : AF_INET6),
			     .ifa_prefixlen = address.bit_count(),
			     .ifa_flags = static_cast<std::uint8_t>(is_ipv4 ? 0 : IFA_F_NODAD),
			     .ifa_scope = RT_SCOPE_HOST,
			     .ifa_index = loopback_ifindex};
	netlink::Request request(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, body);
	request.put(IFA_LOCAL, address).put(IFA_ADDRESS, address);
	const ifa_cacheinfo deprecated{.ifa_prefered = 0, .ifa_valid = UINT32_MAX, .cstamp = 0, .tstamp = 0};
	if (!is_ipv4) // The kernel ignores the terminating zero of the string.
		request.put(IFA_CACHEINFO,
			    std::string(reinterpret_cast<const char *>(&deprecated), sizeof deprecated));
	return netlink::change(request, {EEXIST}, "add address", format_address(address)).transform([](bool) {
	});
}

Result<> ensure_on_loopback(const Address &address, HostBefore &before)
{
	const auto present =
		NW_TRY(netlink::list_addresses(loopback_ifindex, address.is_ipv4() ? AF_INET : AF_INET6));
	if (std::ranges::count(present, address, &netlink::InterfaceAddress::address) != 0)
		return {};
	log::info(text("adding the balancer's address ", format_address(address), " to lo"));
	before.remember(text(added_key_prefix, format_address(address)), "created");
	return add_to_loopback(address);
}

std::vector<Address> added_addresses(const HostBefore &before)
{
	std::vector<Address> added;
	for (const auto &[key, value] : before.all())
		if (key.starts_with(added_key_prefix))
			if (const auto address = parse_address(key.substr(added_key_prefix.size())))
				added.push_back(*address);
	return added;
}

Result<> remove_from_loopback(const Address &address, HostBefore &before)
{
	log::info(text("removing the balancer's address ", format_address(address), " from lo"));
	NW_TRY(remove_host_address(loopback_ifindex, address));
	return before.forget(text(added_key_prefix, format_address(address)));
}

} // namespace

Result<> check_balancer_address(const Address &address, const Facts &ports)
{
	for (const DataPortState &port : ports) {
		const bool is_own =
			std::ranges::count(address.is_ipv4() ? port.addresses : port.ipv6_addresses, address,
					   &PortAddress::address) != 0;
		if (is_own || address == port.gateway || address == port.ipv6_gateway)
			return fail(ErrorKind::invalid_argument,
				    text("balancer.addresses: ", format_address(address), " is ",
					 is_own ? "an address" : "the gateway", " of ", port.interface));
	}
	return {};
}

Result<> set_loopback_addresses(const std::vector<Address> &wanted, const Facts &ports, HostBefore &before)
{
	Result<> outcome;
	const auto keep_first_error = [&](const Result<> &step) { outcome = outcome ? step : outcome; };
	for (const Address &address : added_addresses(before))
		if (std::ranges::count(wanted, address) == 0 || !check_balancer_address(address, ports))
			keep_first_error(remove_from_loopback(address, before));
	for (const Address &address : wanted)
		keep_first_error(check_balancer_address(address, ports).and_then([&] {
			return ensure_on_loopback(address, before);
		}));
	return outcome;
}

} // namespace neuwerk::daemon
