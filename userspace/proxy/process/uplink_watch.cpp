// Compares the device of each socket with the kernel's route, after that may have changed.
#include "proxy/process/uplink_watch.h"

#include "base/netlink/tables.h"
#include "proxy/sockets.h"

#include <map>

namespace neuwerk::proxy {

namespace {

constexpr int route_datagram_limit_count = 4096;
constexpr int checks_per_change = 3; // neuwerkd publishes a new interface a moment after its route.

std::uint32_t bound_ifindex(int socket)
{
	std::uint32_t ifindex = 0;
	socklen_t bytes = sizeof ifindex;
	return getsockopt(socket, SOL_SOCKET, SO_BINDTOIFINDEX, &ifindex, &bytes) == 0 ? ifindex : 0;
}

} // namespace

// The kernel does not report the IPv4 routes that disappear with a link or an address.
Result<UplinkWatch> UplinkWatch::open()
{
	constexpr unsigned groups =
		RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV4_ROUTE | RTMGRP_IPV4_RULE | RTMGRP_IPV6_ROUTE;
	return netlink::Socket::open(NETLINK_ROUTE, groups).map([](netlink::Socket socket) {
		UplinkWatch watch;
		watch.changes_ = std::move(socket);
		return watch;
	});
}

void UplinkWatch::check(Flows &flows, const inspection::LivePolicy &policy)
{
	if (!changes_.drain(route_datagram_limit_count,
			    [this](const netlink::Message &) { checks_left_ = checks_per_change; }))
		checks_left_ = checks_per_change;
	if (checks_left_ == 0)
		return;
	checks_left_--;
	std::map<Address, const nw_port *> uplinks; // by server
	flows.reset_if([&](int socket) {
		const auto server = remote_endpoint(socket);
		const std::uint32_t bound = bound_ifindex(socket);
		if (!server || bound == 0 || policy.is_internal(server->address))
			return false;
		const auto [known, is_new] = uplinks.try_emplace(server->address);
		if (is_new)
			known->second = policy.uplink_towards(server->address);
		return known->second && known->second->ifindex != bound;
	});
}

} // namespace neuwerk::proxy
