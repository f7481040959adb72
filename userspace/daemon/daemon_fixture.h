// Constructs neuwerkd with all its components, without data ports, and does not start it.
#pragma once

#include "api/api.h"
#include "daemon/daemon.h"
#include "daemon/idle_enforcer.h"
#include "controller/supervision/notify.h"
#include "controller/supervision/standing_poller.h"

namespace neuwerk::daemon {

struct DaemonFixture {
	const Config config;
	std::function<void(std::string_view)> on_notify = [](std::string_view) {};
	SystemFiles files;
	SystemClock clock;
	IdleEnforcer enforcer;
	StandingPoller poller{files, clock, config, {}};
	Notify notify{on_notify};
	Daemon daemon{"", config, enforcer, poller, notify};

	[[nodiscard]] api::Routes component_routes(api::Services &services) const
	{
		api::Routes routes;
		daemon.registry().each(&Component::add_routes, routes, services);
		return routes;
	}
};

// Returns the whole route table of neuwerkd.
[[nodiscard]] inline api::Routes daemon_routes(api::Services &services)
{
	static const auto *const fixture = new DaemonFixture{}; // The routes refer to it until the test ends.
	return api::all_routes(services, fixture->component_routes(services));
}

} // namespace neuwerk::daemon
