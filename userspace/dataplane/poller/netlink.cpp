// rtnetlink over libmnl.
#include "dataplane/poller/netlink.h"

#include "dataplane/poller/neighbour_helper.h"
#include "dataplane/poller/netlink_address.h"

#include <libmnl/libmnl.h>
#include <linux/if_link.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <ctime>
#include <limits>

namespace neuwerk::dataplane {

namespace {

struct CloseSocket {
	void operator()(mnl_socket *socket) const
	{
		mnl_socket_close(socket);
	}
};
using Socket = std::unique_ptr<mnl_socket, CloseSocket>;

constexpr std::size_t buffer_bytes = 32768; // what the kernel fills in one step at most
using Buffer = std::array<char, buffer_bytes>;
constexpr int notification_room_bytes = 4 << 20;
// Datagrams; the rest is read in the next round.
constexpr int notifications_per_pump = 256;
constexpr std::uint64_t ns_per_s = 1'000'000'000;

constexpr unsigned usable_states =
	NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE | NUD_PERMANENT | NUD_NOARP;

// Attributes 0 to `max` of a message, by type; unknown ones are left out (the kernel may be newer).
template <std::size_t Max>
struct Attributes {
	std::array<const nlattr *, Max + 1> of{};

	static int take(const nlattr *attribute, void *data)
	{
		auto *self = static_cast<Attributes *>(data);
		if (mnl_attr_type_valid(attribute, Max) > 0)
			self->of[mnl_attr_get_type(attribute)] = attribute;
		return MNL_CB_OK;
	}
	Attributes(const nlmsghdr *header, unsigned offset)
	{
		mnl_attr_parse(header, offset, take, this);
	}
};

std::optional<Mac> mac_of(const nlattr *attribute)
{
	Mac mac{};
	if (!attribute || mnl_attr_get_payload_len(attribute) != mac.size())
		return {};
	std::memcpy(mac.data(), mnl_attr_get_payload(attribute), mac.size());
	return mac;
}

int on_known_neighbour(const nlmsghdr *header, void *data)
{
	if (header->nlmsg_type != RTM_NEWNEIGH)
		return MNL_CB_OK;
	const auto *message = static_cast<const ndmsg *>(mnl_nlmsg_get_payload(header));
	const Attributes<NDA_MAX> attributes(header, sizeof(*message));
	const auto mac = mac_of(attributes.of[NDA_LLADDR]);
	if (!mac || !(message->ndm_state & usable_states))
		return MNL_CB_OK;
	const nlattr *flags = attributes.of[NDA_FLAGS_EXT];
	*static_cast<std::optional<KnownNeighbour> *>(data) = {
		*mac, message->ndm_state & (NUD_PERMANENT | NUD_NOARP) ||
			      (flags && mnl_attr_get_u32(flags) & NTF_EXT_MANAGED)};
	return MNL_CB_OK;
}

int on_known_link(const nlmsghdr *header, void *data)
{
	if (header->nlmsg_type != RTM_NEWLINK)
		return MNL_CB_OK;
	const auto *message = static_cast<const ifinfomsg *>(mnl_nlmsg_get_payload(header));
	const Attributes<IFLA_MAX> attributes(header, sizeof(*message));
	const auto mac = mac_of(attributes.of[IFLA_ADDRESS]);
	const nlattr *mtu = attributes.of[IFLA_MTU], *carrier = attributes.of[IFLA_CARRIER];
	if (!mac || !mtu)
		return MNL_CB_OK;
	const std::uint32_t mtu_bytes = mnl_attr_get_u32(mtu);
	*static_cast<std::optional<Link> *>(data) = {
		*mac, static_cast<std::uint16_t>(mtu_bytes < 65535 ? mtu_bytes : 65535),
		message->ifi_flags & IFF_UP && (!carrier || mnl_attr_get_u8(carrier) != 0)};
	return MNL_CB_OK;
}

// What was reported, each thing once.
struct News {
	NextHopTable &table;
	bool has_routes = false;
};

int on_message(const nlmsghdr *header, void *data)
{
	auto &news = *static_cast<News *>(data);
	const auto family = static_cast<const rtgenmsg *>(mnl_nlmsg_get_payload(header))->rtgen_family;
	if (family == AF_INET6 && !news.table.has_met_ipv6())
		return MNL_CB_OK;
	switch (header->nlmsg_type) {
	case RTM_NEWNEIGH:
	case RTM_DELNEIGH: {
		const auto *message = static_cast<const ndmsg *>(mnl_nlmsg_get_payload(header));
		const Attributes<NDA_MAX> attributes(header, sizeof(*message));
		if (message->ndm_family == AF_INET || message->ndm_family == AF_INET6)
			news.table.doubt(Neighbour{static_cast<std::uint32_t>(message->ndm_ifindex),
						   address_in(attributes.of[NDA_DST])});
		break;
	}
	case RTM_NEWLINK:
	case RTM_DELLINK:
		news.table.doubt_link(static_cast<std::uint32_t>(
			static_cast<const ifinfomsg *>(mnl_nlmsg_get_payload(header))->ifi_index));
		break;
	case RTM_NEWADDR:
	case RTM_DELADDR: // takes routes and neighbours along, unreported
		news.table.doubt_link(
			static_cast<const ifaddrmsg *>(mnl_nlmsg_get_payload(header))->ifa_index);
		news.has_routes = true;
		break;
	default:
		news.has_routes = true; // routes, rules, next-hop objects
		break;
	}
	return MNL_CB_OK;
}

struct Route {
	Address destination;
	std::optional<Neighbour> neighbour;
	Address source = {};
};

int on_route(const nlmsghdr *header, void *data)
{
	auto *answer = static_cast<Route *>(data);
	const auto *message = static_cast<const rtmsg *>(mnl_nlmsg_get_payload(header));
	const Attributes<RTA_MAX> attributes(header, sizeof(*message));
	const nlattr *interface = attributes.of[RTA_OIF];
	const nlattr *gateway = attributes.of[RTA_GATEWAY];
	if (header->nlmsg_type != RTM_NEWROUTE || message->rtm_type != RTN_UNICAST || !interface)
		return MNL_CB_OK; // our own address, broadcast, unreachable, prohibited
	answer->neighbour = {mnl_attr_get_u32(interface),
			     gateway ? address_in(gateway) : answer->destination};
	if (const nlattr *via = attributes.of[RTA_VIA])
		answer->neighbour->address = address_in_via(via);
	answer->source = address_in(attributes.of[RTA_PREFSRC]);
	return MNL_CB_OK;
}

Result<Socket> open_socket(unsigned groups)
{
	Socket socket(mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC));
	if (!socket || mnl_socket_bind(socket.get(), groups, MNL_SOCKET_AUTOPID) != 0)
		return fail(ErrorKind::internal,
			    std::string("cannot open a netlink socket: ") + std::strerror(errno));
	return socket;
}

constexpr unsigned group_bit(unsigned group)
{
	return 1u << (group - 1);
}

constexpr unsigned watched_groups =
	group_bit(RTNLGRP_NEIGH) | group_bit(RTNLGRP_LINK) | group_bit(RTNLGRP_IPV4_IFADDR) |
	group_bit(RTNLGRP_IPV4_ROUTE) | group_bit(RTNLGRP_IPV4_RULE) | group_bit(RTNLGRP_NEXTHOP) |
	group_bit(RTNLGRP_IPV6_IFADDR) | group_bit(RTNLGRP_IPV6_ROUTE) | group_bit(RTNLGRP_IPV6_RULE);

} // namespace

struct Netlink::Sockets {
	Socket questions;
	Socket notifications;
	Fd helper;
	Fd timer;
	std::uint64_t wake_ns = std::numeric_limits<std::uint64_t>::max(); // what the timer is set to
	std::uint32_t sequence = 0;
	std::function<void()> on_lost_port = [] {};
	alignas(nlmsghdr) Buffer buffer;
};

Netlink::Netlink(std::unique_ptr<Sockets> sockets) : sockets_(std::move(sockets)) {}

Netlink::~Netlink() = default;

Result<std::unique_ptr<Netlink>> Netlink::open(Fd helper)
{
	auto questions = open_socket(0);
	if (!questions)
		return tl::unexpected(questions.error());
	auto notifications = open_socket(watched_groups);
	if (!notifications)
		return tl::unexpected(notifications.error());
	// Beyond the limit of the host, where we may; reports that find no room are made up for.
	(void)setsockopt(mnl_socket_get_fd(notifications->get()), SOL_SOCKET, SO_RCVBUFFORCE,
			 &notification_room_bytes, sizeof(notification_room_bytes));
	auto sockets = std::make_unique<Sockets>();
	sockets->questions = std::move(*questions);
	sockets->notifications = std::move(*notifications);
	sockets->helper = std::move(helper);
	sockets->timer = Fd(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC));
	if (!sockets->timer)
		return fail(ErrorKind::internal, std::string("cannot make a timer: ") + std::strerror(errno));
	return std::unique_ptr<Netlink>(new Netlink(std::move(sockets)));
}

// The kernel answers while sendto runs, so this does not wait for anybody. An answer that an interrupted call
// has left behind is stepped over. False: the kernel refuses.
bool Netlink::ask(nlmsghdr *question, int (*read)(const nlmsghdr *, void *), void *data)
{
	Sockets &sockets = *sockets_;
	mnl_socket *socket = sockets.questions.get();
	question->nlmsg_flags = NLM_F_REQUEST;
	question->nlmsg_seq = ++sockets.sequence;
	if (mnl_socket_sendto(socket, question, question->nlmsg_len) < 0)
		return false;
	for (;;) {
		const ssize_t bytes = recv(mnl_socket_get_fd(socket), sockets.buffer.data(), buffer_bytes, 0);
		if (bytes < 0 && errno == EINTR)
			continue;
		if (bytes < static_cast<ssize_t>(sizeof(nlmsghdr)))
			return false;
		if (reinterpret_cast<const nlmsghdr *>(sockets.buffer.data())->nlmsg_seq == sockets.sequence)
			return mnl_cb_run(sockets.buffer.data(), static_cast<std::size_t>(bytes),
					  sockets.sequence, mnl_socket_get_portid(socket), read, data) >= 0;
	}
}

struct Netlink::RouteAnswer : Route {};

Netlink::RouteAnswer Netlink::ask_route(const Address &destination)
{
	nlmsghdr *header = mnl_nlmsg_put_header(sockets_->buffer.data());
	header->nlmsg_type = RTM_GETROUTE;
	auto *message = static_cast<rtmsg *>(mnl_nlmsg_put_extra_header(header, sizeof(rtmsg)));
	message->rtm_family = family_of(destination);
	message->rtm_dst_len = destination.bit_count();
	put_address(header, RTA_DST, destination);
	RouteAnswer answer{{destination, {}}};
	if (!ask(header, on_route, static_cast<Route *>(&answer)))
		return {{destination, {}}}; // no route: the kernel says ENETUNREACH
	return answer;
}

std::optional<Neighbour> Netlink::route(const Address &destination)
{
	return ask_route(destination).neighbour;
}

Address Netlink::source_towards(const Address &destination)
{
	return ask_route(destination).source;
}

std::optional<KnownNeighbour> Netlink::neighbour(Neighbour neighbour)
{
	nlmsghdr *header = mnl_nlmsg_put_header(sockets_->buffer.data());
	header->nlmsg_type = RTM_GETNEIGH;
	auto *message = static_cast<ndmsg *>(mnl_nlmsg_put_extra_header(header, sizeof(ndmsg)));
	message->ndm_family = family_of(neighbour.address);
	message->ndm_ifindex = static_cast<int>(neighbour.ifindex);
	put_address(header, NDA_DST, neighbour.address);
	std::optional<KnownNeighbour> known;
	(void)ask(header, on_known_neighbour, &known); // the kernel has never heard of it: ENOENT
	return known;
}

std::optional<Link> Netlink::link(std::uint32_t ifindex)
{
	nlmsghdr *header = mnl_nlmsg_put_header(sockets_->buffer.data());
	header->nlmsg_type = RTM_GETLINK;
	auto *message = static_cast<ifinfomsg *>(mnl_nlmsg_put_extra_header(header, sizeof(ifinfomsg)));
	message->ifi_index = static_cast<int>(ifindex);
	mnl_attr_put_u32(header, IFLA_EXT_MASK, RTEXT_FILTER_SKIP_STATS);
	std::optional<Link> known;
	(void)ask(header, on_known_link, &known);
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
	News news{table};
	for (int i = 0; i < notifications_per_pump; i++) {
		const ssize_t bytes = recv(mnl_socket_get_fd(sockets.notifications.get()),
					   sockets.buffer.data(), buffer_bytes, MSG_DONTWAIT);
		if (bytes > 0)
			mnl_cb_run(sockets.buffer.data(), static_cast<std::size_t>(bytes), 0, 0, on_message,
				   &news);
		else if (bytes < 0 && errno == ENOBUFS) // reports were lost
			table.doubt_everything();
		else if (bytes == 0 || errno != EINTR)
			break;
	}
	if (news.has_routes)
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
	return {mnl_socket_get_fd(sockets_->notifications.get()), sockets_->timer.get()};
}

} // namespace neuwerk::dataplane
