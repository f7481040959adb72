// Implements Routes on the kernel's tables.
#include "controller/host/routes.h"

#include "base/helper/helper.h"
#include "base/netlink/tables.h"
#include "dataplane/routing/routing.h"

#include <net/if.h>

namespace neuwerk::daemon {

namespace {

// The kernel probes a neighbour for 3 s before it gives up. `ip neigh flush` sets NUD_FAILED at once.
constexpr auto probe_time_min = std::chrono::seconds(2);

std::optional<Route> route_of(const netlink::NextHop &hop)
{
	std::array<char, IF_NAMESIZE> name{};
	if (hop.ifindex == 0 || !if_indextoname(hop.ifindex, name.data()))
		return std::nullopt;
	return Route{name.data(), hop.ifindex, hop.gateway};
}

// Host routes do not count, because DHCP clients add them for DNS and time servers. Nor do the routes that
// the kernel ignores for lack of a carrier.
Result<std::optional<Address>> first_gateway(std::uint32_t interface_index, bool with_default,
					     IpFamily family, std::uint8_t table)
{
	const std::uint8_t wanted = family == IpFamily::ipv4 ? AF_INET : AF_INET6;
	const int host_length = family == IpFamily::ipv4 ? 32 : 128;
	std::optional<Address> gateway;
	bool is_found = false;
	const auto parse = [&](const netlink::Message &message) {
		const auto route = message.body<rtmsg>();
		// A kernel without IPv6 lists the other families instead.
		if (route.rtm_family != wanted || route.rtm_dst_len == host_length ||
		    (route.rtm_flags & RTNH_F_DEAD) != 0 || (route.rtm_dst_len == 0 && !with_default))
			return;
		const auto hop = netlink::next_hop_of(message);
		is_found = hop && (!hop->gateway.is_unspecified() || hop->ifindex == 0);
		if (is_found)
			gateway = hop->gateway;
	};
	return netlink::dump_matching(netlink::route_dump(interface_index, wanted, table), parse, is_found)
		.transform([&](int) { return gateway; });
}

class KernelRoutes final : public Routes {
public:
	Result<std::optional<Route>> to(Address destination) override
	{
		return router_.route_of_host(destination).transform([](const auto &found) {
			return route_of(found.hop);
		});
	}

	Result<ForwardedRoute> forward(const routing::Packet &packet) override
	{
		return router_.route(packet).transform([](const routing::ForwardedRoute &found) {
			return ForwardedRoute{route_of(found.hop), found.outcome == routing::Outcome::refused,
					      found.rule ? netlink::format_rule(*found.rule) : ""};
		});
	}

	Result<std::optional<Address>> gateway_on(std::uint32_t interface_index, bool with_default,
						  IpFamily family) override
	{
		return first_gateway(interface_index, with_default, family, RT_TABLE_MAIN);
	}

	bool has_gateway_in_any_table(std::uint32_t interface_index, IpFamily family) override
	{
		return first_gateway(interface_index, true, family, RT_TABLE_UNSPEC)
			.value_or(std::nullopt)
			.has_value();
	}

	Result<NeighbourState> neighbour(std::uint32_t interface_index, Address address) override
	{
		return netlink::Socket::open().transform([&](netlink::Socket socket) {
			const auto entry = netlink::NeighbourEntry{socket, interface_index, address}.read();
			if (!entry || entry->state == NUD_NONE)
				return NeighbourState::unknown;
			if (entry->state & NUD_FAILED)
				return entry->confirmed_ago.value_or(probe_time_min) < probe_time_min
					       ? NeighbourState::unknown
					       : NeighbourState::failed;
			return entry->state & NUD_INCOMPLETE ? NeighbourState::resolving
							     : NeighbourState::usable;
		});
	}

	// Without the privilege, only the poller resolves the neighbour.
	void keep_resolved(std::uint32_t interface_index, Address address) override
	{
		if (helper::is_connected())
			return (void)helper::call(helper::AskNeighbour{helper::NeighbourAction::keep_resolved,
								       interface_index, address});
		if (auto socket = netlink::Socket::open())
			netlink::NeighbourEntry{*socket, interface_index, address}.manage(NLM_F_CREATE |
											  NLM_F_REPLACE);
	}

private:
	routing::Router router_;
};

} // namespace

Routes &kernel_routes()
{
	static KernelRoutes routes;
	return routes;
}

} // namespace neuwerk::daemon
