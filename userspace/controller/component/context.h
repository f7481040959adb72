// Lists what the process provides to every component. All of it outlives the components.
#pragma once

#include "base/files.h"
#include "base/unix_time.h"
#include "controller/component/component.h"
#include "controller/component/startup.h"
#include "telemetry/events/event_feed.h"

namespace neuwerk::dataplane {
class Enforcer;
}

namespace neuwerk::daemon {

using dataplane::Enforcer;
struct Config;
class Notify;
class Registry;
class StandingPoller;

struct Context {
	const Config &config;
	std::string config_path;
	std::string version; // of neuwerkd
	Files &files;
	const Clock &clock;
	EventLoop &loop; // of the control thread
	Enforcer &enforcer;
	StandingPoller &poller;
	Notify &notify;
	const Registry &registry;

	telemetry::EventFeed events{};
	Startup startup{loop, clock};
	std::atomic<std::int64_t> clock_correction_ms = 0; // written by ClusterNode
	// Returns the Unix time of most cluster members, so that one wrong clock changes no token's lifetime.
	const std::function<std::int64_t()> now_ms = [this] { return unix_ms() + clock_correction_ms; };
};

} // namespace neuwerk::daemon
