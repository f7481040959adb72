// Answers the next-hop table's queries from the kernel, and passes on the kernel's notifications.
#include "dataplane/poller/netlink.h"

#include "dataplane/poller/neighbour_helper.h"
#include "base/netlink/tables.h"

#include <net/if.h>
#include <linux/filter.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <ctime>
#include <limits>

namespace neuwerk::dataplane {

namespace {

constexpr int notification_room_bytes = 4 << 20;
// Datagrams; the rest is read in the next round.
constexpr int notifications_per_pump = 256;
constexpr std::uint64_t ns_per_s = 1'000'000'000;

// Returns whether routes may have changed.
bool apply_notification(const netlink::Message &message, NextHopTable &table)
{
	const auto family = message.body<rtgenmsg>().rtgen_family;
	if (family == AF_INET6 && !table.has_met_ipv6())
		return false;
	switch (message.type) {
	case RTM_NEWNEIGH:
	case RTM_DELNEIGH:
		if (family == AF_INET || family == AF_INET6) {
			const netlink::Neighbour changed = netlink::neighbour_of(message);
			table.doubt(Neighbour{changed.ifindex, changed.address});
		}
		return false;
	case RTM_NEWLINK:
	case RTM_DELLINK:
		table.doubt_link(static_cast<std::uint32_t>(message.body<ifinfomsg>().ifi_index));
		return false;
	case RTM_NEWADDR:
	case RTM_DELADDR: // The kernel removes its routes and neighbours without a notification.
		table.doubt_link(message.body<ifaddrmsg>().ifa_index);
		return true;
	default:
		return true; // routes, rules, next-hop objects
	}
}

std::optional<Neighbour> first_hop(netlink::Socket &socket, const netlink::Request &lookup,
				   const Address &destination)
{
	std::optional<Neighbour> next;
	socket.ask(lookup, [&](const netlink::Message &route) {
		if (const auto hop = netlink::next_hop_of(route); hop && hop->ifindex != 0)
			next = {hop->ifindex, hop->gateway.is_unspecified() ? destination : hop->gateway};
	});
	return next;
}

// A rule names its interface, which may be created later.
bool may_change_rules(const netlink::Message &message, const routing::RuleSet &rules)
{
	return message.type == RTM_NEWRULE || message.type == RTM_DELRULE ||
	       (message.type == RTM_NEWLINK && rules.has_selective_rules());
}

// neuwerkd probes the gateway several times a second. An entry in that state keeps its MAC, and the result of
// the probe has its own notification. A failure only costs wake-ups.
void ignore_probes(int notifications)
{
	sock_filter steps[] = {
		BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(nlmsghdr, nlmsg_type)),
		BPF_JUMP(BPF_JMP | BPF_JEQ, htons(RTM_NEWNEIGH), 0, 2),
		BPF_STMT(BPF_LD | BPF_H | BPF_ABS, NLMSG_HDRLEN + offsetof(ndmsg, ndm_state)),
		BPF_JUMP(BPF_JMP | BPF_JEQ, htons(NUD_PROBE), 1, 0),
		BPF_STMT(BPF_RET, UINT32_MAX),
		BPF_STMT(BPF_RET, 0),
	};
	const sock_fprog filter{std::size(steps), steps};
	(void)setsockopt(notifications, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter));
}

using netlink::group_bit;
constexpr unsigned watched_groups =
	group_bit(RTNLGRP_NEIGH) | group_bit(RTNLGRP_LINK) | group_bit(RTNLGRP_IPV4_IFADDR) |
	group_bit(RTNLGRP_IPV4_ROUTE) | group_bit(RTNLGRP_IPV4_RULE) | group_bit(RTNLGRP_NEXTHOP) |
	group_bit(RTNLGRP_IPV6_IFADDR) | group_bit(RTNLGRP_IPV6_ROUTE) | group_bit(RTNLGRP_IPV6_RULE);

} // namespace

struct Netlink::Sockets {
	netlink::Socket questions;
	netlink::Socket notifications;
	Fd helper;
	Fd timer;
	std::uint64_t wake_ns = std::numeric_limits<std::uint64_t>::max(); // what the timer is set to
	std::function<void()> on_lost_port = [] {};
	bool are_rules_stale = true;
};

Netlink::Netlink(std::unique_ptr<Sockets> sockets) : sockets_(std::move(sockets)) {}

Netlink::~Netlink() = default;

Result<std::unique_ptr<Netlink>> Netlink::open(Fd helper)
{
	auto questions = netlink::Socket::open();
	if (!questions)
		return std::unexpected(questions.error());
	auto notifications = netlink::Socket::open(NETLINK_ROUTE, watched_groups);
	if (!notifications)
		return std::unexpected(notifications.error());
	ignore_probes(notifications->fd());
	// Beyond the limit of the host, where we may; reports that find no room are made up for.
	(void)setsockopt(notifications->fd(), SOL_SOCKET, SO_RCVBUFFORCE, &notification_room_bytes,
			 sizeof(notification_room_bytes));
	auto sockets = std::make_unique<Sockets>();
	sockets->questions = std::move(*questions);
	sockets->notifications = std::move(*notifications);
	sockets->helper = std::move(helper);
	sockets->timer = Fd(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC));
	if (!sockets->timer)
		return fail(ErrorKind::internal, std::string("cannot make a timer: ") + std::strerror(errno));
	return std::unique_ptr<Netlink>(new Netlink(std::move(sockets)));
}

routing::Lookup Netlink::route(const Address &destination, std::uint32_t table_mark)
{
	return routing::look_up(sockets_->questions, destination, table_mark);
}

std::vector<netlink::InterfaceAddress> Netlink::ipv4_addresses(std::uint32_t ifindex)
{
	return netlink::list_addresses(ifindex, AF_INET).value_or(std::vector<netlink::InterfaceAddress>());
}

// Without a route, IPv4 assumes that the destination is on the link. RTM_F_FIB_MATCH fails instead.
std::optional<Neighbour> Netlink::route_through(const Address &destination, std::uint32_t ifindex,
						const Address &source)
{
	const auto request = [&](unsigned flags) {
		netlink::Request made = netlink::route_lookup(destination, flags).put(RTA_OIF, ifindex);
		return source.is_unspecified() ? made : made.put(RTA_SRC, source);
	};
	if (sockets_->questions.ask(request(RTM_F_FIB_MATCH), [](const netlink::Message &) {}) == 0)
		return first_hop(sockets_->questions, request(0), destination);
	// The standby of a pair does not have the source address.
	return source.is_unspecified() ? std::nullopt : route_through(destination, ifindex, {});
}

Address Netlink::source_towards(const Address &destination)
{
	Address source;
	sockets_->questions.ask(netlink::route_lookup(destination), [&](const netlink::Message &route) {
		if (const auto hop = netlink::next_hop_of(route); hop && hop->ifindex != 0)
			source = netlink::address_of(route.attributes<rtmsg>().payload(RTA_PREFSRC));
	});
	return source;
}

std::optional<KnownNeighbour> Netlink::neighbour(Neighbour neighbour)
{
	const auto entry =
		netlink::NeighbourEntry{sockets_->questions, neighbour.ifindex, neighbour.address}.read();
	if (!entry || !entry->mac || !entry->is_usable())
		return std::nullopt;
	return KnownNeighbour{*entry->mac, entry->is_fixed() || entry->is_managed};
}

std::optional<Link> Netlink::link(std::uint32_t ifindex)
{
	netlink::Request request(RTM_GETLINK, 0, ifinfomsg{.ifi_index = static_cast<int>(ifindex)});
	request.put(IFLA_EXT_MASK, std::uint32_t{RTEXT_FILTER_SKIP_STATS});
	std::optional<Link> known;
	sockets_->questions.ask(request, [&](const netlink::Message &message) {
		const auto attributes = message.attributes<ifinfomsg>();
		const bool is_up = message.body<ifinfomsg>().ifi_flags & IFF_UP;
		known = {attributes.get<Mac>(IFLA_ADDRESS).value_or(Mac()),
			 static_cast<std::uint16_t>(std::min(attributes.u32(IFLA_MTU), 65535u)),
			 is_up && attributes.get<std::uint8_t>(IFLA_CARRIER).value_or(1) != 0};
	});
	return known;
}

// A full socket loses the request; the table asks again.
void Netlink::manage(Neighbour neighbour)
{
	const NeighbourRequest request{neighbour.ifindex, neighbour.address, 1, {}};
	send(sockets_->helper.get(), &request, sizeof(request), MSG_DONTWAIT | MSG_NOSIGNAL);
}

void Netlink::forget(Neighbour neighbour)
{
	const NeighbourRequest request{neighbour.ifindex, neighbour.address, 0, {}};
	send(sockets_->helper.get(), &request, sizeof(request), MSG_DONTWAIT | MSG_NOSIGNAL);
}

std::uint64_t Netlink::now_ns()
{
	timespec now{};
	clock_gettime(CLOCK_MONOTONIC, &now);
	return static_cast<std::uint64_t>(now.tv_sec) * ns_per_s + static_cast<std::uint64_t>(now.tv_nsec);
}

void Netlink::wake_at(std::uint64_t time_ns)
{
	if (time_ns >= sockets_->wake_ns)
		return;
	sockets_->wake_ns = time_ns;
	itimerspec alarm{};
	alarm.it_value.tv_sec = static_cast<time_t>(time_ns / ns_per_s);
	alarm.it_value.tv_nsec = static_cast<long>(time_ns % ns_per_s);
	timerfd_settime(sockets_->timer.get(), TFD_TIMER_ABSTIME, &alarm, nullptr);
}

void Netlink::pump(NextHopTable &table)
{
	Sockets &sockets = *sockets_;
	std::uint64_t alarms = 0;
	if (::read(sockets.timer.get(), &alarms, sizeof(alarms)) > 0)
		sockets.wake_ns = std::numeric_limits<std::uint64_t>::max();
	bool has_routes = false;
	const auto apply = [&](const netlink::Message &message) {
		has_routes |= apply_notification(message, table);
		sockets.are_rules_stale |= may_change_rules(message, table.rules());
	};
	if (!sockets.notifications.drain(notifications_per_pump, apply)) {
		table.doubt_everything();
		sockets.are_rules_stale = true;
	}
	if (sockets.are_rules_stale)
		sockets.are_rules_stale = !routing::RuleSet::read().transform(
			std::bind_front(&NextHopTable::set_rules, &table));
	if (has_routes)
		table.on_routes_changed();
	table.look();
	if (table.has_lost_port())
		sockets.on_lost_port();
}

void Netlink::on_lost_port(std::function<void()> task)
{
	sockets_->on_lost_port = std::move(task);
}

std::array<int, 2> Netlink::fds() const
{
	return {sockets_->notifications.fd(), sockets_->timer.get()};
}

} // namespace neuwerk::dataplane
