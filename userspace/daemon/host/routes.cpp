// Routes and neighbours as the kernel has them, over libmnl.
#include "daemon/host/routes.h"

#include "base/address.h"
#include "base/text.h"
#include "daemon/host/netlink_request.h"

#include <arpa/inet.h>
#include <linux/neighbour.h>
#include <net/if.h>

#include <array>

namespace neuwerk::daemon {

namespace {

// An entry of the routing table that leads to somebody else.
struct Entry {
	std::uint32_t interface_index = 0; // 0: none, or several share the way
	Address gateway;
	bool is_shared = false;
};

// nullopt: our own addresses, broadcast, unreachable and the like.
std::optional<Entry> read_entry(const nlmsghdr *message)
{
	const auto &route = *static_cast<const rtmsg *>(mnl_nlmsg_get_payload(message));
	if (message->nlmsg_type != RTM_NEWROUTE || route.rtm_type != RTN_UNICAST)
		return std::nullopt;
	Entry entry;
	bool has_nexthop_object = false;
	netlink::for_each_attribute(message, sizeof(route), [&](const nlattr *attribute) {
		const std::uint16_t type = mnl_attr_get_type(attribute);
		if (type == RTA_OIF)
			entry.interface_index = mnl_attr_get_u32(attribute);
		if (netlink::is_gateway(attribute))
			entry.gateway = netlink::gateway_in(attribute);
		entry.is_shared |= type == RTA_MULTIPATH;
		has_nexthop_object |= type == RTA_NH_ID;
	});
	// With net.ipv4.nexthop_compat_mode=0, a listed route names only its nexthop object.
	entry.is_shared |= has_nexthop_object && entry.interface_index == 0;
	return entry;
}

int on_route(const nlmsghdr *message, void *data)
{
	*static_cast<std::optional<Entry> *>(data) = read_entry(message);
	return MNL_CB_OK;
}

struct Search {
	std::uint8_t family;
	bool with_default;
	std::optional<Address> gateway;
};

// The kernel lists those of one interface. Single hosts behind a gateway do not count: DHCP leaves them there
// for its servers of names and time.
int on_listed_route(const nlmsghdr *message, void *data)
{
	auto &search = *static_cast<Search *>(data);
	const auto &route = *static_cast<const rtmsg *>(mnl_nlmsg_get_payload(message));
	if (route.rtm_family != search.family) // a kernel without IPv6 lists the other families instead
		return MNL_CB_OK;
	const int host_length = search.family == AF_INET ? 32 : 128;
	const bool is_wanted = route.rtm_dst_len == 0 ? search.with_default : route.rtm_dst_len < host_length;
	const auto entry = read_entry(message);
	if (!is_wanted || !entry || (entry->gateway.is_unspecified() && !entry->is_shared))
		return MNL_CB_OK;
	search.gateway = entry->gateway;
	return MNL_CB_STOP;
}

int on_neighbour(const nlmsghdr *message, void *data)
{
	const auto &entry = *static_cast<const ndmsg *>(mnl_nlmsg_get_payload(message));
	auto &state = *static_cast<NeighbourState *>(data);
	if (entry.ndm_state == NUD_NONE)
		state = NeighbourState::unknown;
	else if (entry.ndm_state & NUD_FAILED)
		state = NeighbourState::failed;
	else if (entry.ndm_state & NUD_INCOMPLETE)
		state = NeighbourState::resolving;
	else
		state = NeighbourState::usable;
	return MNL_CB_OK;
}

void name_neighbour(netlink::Request &request, std::uint32_t interface_index, Address address)
{
	auto &body = request.body<ndmsg>();
	body.ndm_family = address.is_ipv4() ? AF_INET : AF_INET6;
	body.ndm_ifindex = static_cast<int>(interface_index);
	request.put(NDA_DST, address);
}

class KernelRoutes final : public Routes {
public:
	Result<std::optional<Route>> to(Address destination) override
	{
		netlink::Request request(RTM_GETROUTE, NLM_F_ACK);
		auto &body = request.body<rtmsg>();
		body.rtm_family = destination.is_ipv4() ? AF_INET : AF_INET6;
		body.rtm_dst_len = destination.bit_count();
		request.put(RTA_DST, destination);
		std::optional<Entry> entry;
		const auto error = netlink::ask(request, on_route, &entry);
		if (!error)
			return tl::unexpected(error.error());
		if (*error != 0 || !entry || entry->interface_index == 0)
			return std::nullopt; // unreachable, prohibited, a black hole
		std::array<char, IF_NAMESIZE> name{};
		if (!if_indextoname(entry->interface_index, name.data()))
			return std::nullopt; // gone meanwhile
		return Route{name.data(), entry->interface_index, entry->gateway};
	}

	Result<std::optional<Address>> gateway_on(std::uint32_t interface_index, bool with_default,
						  IpFamily family) override
	{
		netlink::Request request(RTM_GETROUTE, NLM_F_DUMP);
		auto &body = request.body<rtmsg>();
		body.rtm_family = family == IpFamily::ipv4 ? AF_INET : AF_INET6;
		body.rtm_table = RT_TABLE_MAIN;
		mnl_attr_put_u32(request.header(), RTA_OIF, interface_index);
		Search search{.family = body.rtm_family, .with_default = with_default, .gateway = {}};
		const auto error = netlink::ask(request, on_listed_route, &search, true);
		if (!error)
			return tl::unexpected(error.error());
		return search.gateway;
	}

	Result<NeighbourState> neighbour(std::uint32_t interface_index, Address address) override
	{
		netlink::Request request(RTM_GETNEIGH, NLM_F_ACK);
		name_neighbour(request, interface_index, address);
		NeighbourState state = NeighbourState::unknown; // ENOENT leaves it so
		const auto error = netlink::ask(request, on_neighbour, &state);
		if (!error)
			return tl::unexpected(error.error());
		return state;
	}

	void keep_resolved(std::uint32_t interface_index, Address address) override
	{
		netlink::Request request(RTM_NEWNEIGH, NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE);
		name_neighbour(request, interface_index, address);
		mnl_attr_put_u32(request.header(), NDA_FLAGS_EXT, NTF_EXT_MANAGED);
		(void)netlink::ask(request, nullptr, nullptr); // without the privilege the poller asks alone
	}
};

} // namespace

Routes &kernel_routes()
{
	static KernelRoutes routes; // holds nothing
	return routes;
}

} // namespace neuwerk::daemon
