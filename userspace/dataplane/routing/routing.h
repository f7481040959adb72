// Finds the route of a forwarded packet by the current routing rules. The poller has its own, cached form.
#pragma once

#include "dataplane/routing/rule_set.h"

#include <mutex>

namespace neuwerk::routing {

struct ForwardedRoute {
	Outcome outcome = Outcome::missing;
	netlink::NextHop hop = {};
	std::uint32_t table_mark = 0; // A socket with this mark takes the same route.
	std::optional<netlink::Rule> rule =
		{}; // the deciding one, if the host's own packets meet other rules
};

// Safe from every thread. It opens its sockets at the first use.
class Router {
public:
	// Without an ifindex, the packet arrives on the interface that has the route to its source.
	[[nodiscard]] Result<ForwardedRoute> route(Packet packet);
	[[nodiscard]] Result<ForwardedRoute> route_of_host(const Address &destination);

private:
	[[nodiscard]] Result<> refresh();

	std::mutex mutex_; // for the members below
	std::optional<netlink::Socket> questions_, changes_;
	std::optional<RuleSet> rules_; // nothing: they must be read
};

} // namespace neuwerk::routing
