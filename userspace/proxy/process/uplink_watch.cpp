// Compares the device and the table of each socket with its client's route, after that may have changed.
#include "proxy/process/uplink_watch.h"

#include "base/netlink/tables.h"
#include "proxy/sockets.h"

namespace neuwerk::proxy {

namespace {

constexpr int route_datagram_limit_count = 4096;
constexpr int checks_per_change = 3; // neuwerkd publishes a new interface a moment after its route.
constexpr int route_return_checks = 6;

std::uint32_t option_of(int socket, int name)
{
	std::uint32_t value = 0;
	socklen_t bytes = sizeof value;
	return getsockopt(socket, SOL_SOCKET, name, &value, &bytes) == 0 ? value : 0;
}

// Returns the next hop that the kernel uses for a socket with this device and mark.
netlink::NextHop next_hop_of(const Address &server, std::uint32_t ifindex, std::uint32_t mark)
{
	netlink::NextHop hop;
	(void)netlink::ask(
		netlink::route_lookup(server).put(RTA_OIF, ifindex).put(RTA_MARK, mark),
		[&](const netlink::Message &route) { hop = netlink::next_hop_of(route).value_or(hop); });
	return hop;
}

// Without any route, a connection stays.
bool has_lost_route(int socket, model::Packet packet, ClientRoutes &routes)
{
	const auto server = remote_endpoint(socket);
	const std::uint32_t bound = option_of(socket, SO_BINDTOIFINDEX), mark = option_of(socket, SO_MARK);
	if (!server || bound == 0)
		return false;
	const bool is_parent = *server != Endpoint{packet.destination, packet.destination_port};
	packet.destination = server->address;
	const auto route = routes.route_of(packet, is_parent);
	if (!route || route->outcome == routing::Outcome::missing)
		return false;
	return route->hop.ifindex != bound ||
	       (route->table_mark != mark && route->hop != next_hop_of(server->address, bound, mark));
}

} // namespace

// The kernel does not report the IPv4 routes that disappear with a link or an address.
Result<UplinkWatch> UplinkWatch::open()
{
	constexpr unsigned groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV4_ROUTE | RTMGRP_IPV4_RULE |
				    RTMGRP_IPV6_ROUTE | netlink::group_bit(RTNLGRP_IPV6_RULE);
	return netlink::Socket::open(NETLINK_ROUTE, groups).transform([](netlink::Socket socket) {
		UplinkWatch watch;
		watch.changes_ = std::move(socket);
		return watch;
	});
}

void UplinkWatch::check(Flows &flows, ClientRoutes &routes)
{
	if (!changes_.drain(route_datagram_limit_count,
			    [this](const netlink::Message &) { checks_left_ = checks_per_change; }))
		checks_left_ = checks_per_change;
	if (checks_left_ == 0 && losses_.empty())
		return;
	checks_left_ = std::max(checks_left_ - 1, 0);
	const std::map<int, Loss> earlier = std::exchange(losses_, {});
	flows.reset_if([&](int socket, const model::Packet &packet) {
		if (!has_lost_route(socket, packet, routes))
			return false;
		const std::uint64_t sent = traffic_of(socket, packet.destination.is_ipv4()).payload_bytes_out;
		const auto known = earlier.find(socket);
		Loss loss = known == earlier.end() ? Loss{0, sent} : known->second;
		if (++loss.checks > route_return_checks || sent != loss.sent_bytes)
			return true;
		losses_[socket] = loss;
		return false;
	});
}

} // namespace neuwerk::proxy
