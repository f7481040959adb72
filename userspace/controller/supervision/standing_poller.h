// Keeps the poller running across restarts of neuwerkd.
//
// 1. If the pinned objects match this start, begin() adopts or starts the poller before any program is
//    loaded.
// 2. If the ports or the version differ, or nothing is pinned, the old poller serves until the new programs
//    are attached and a standby is ready.
//
// <run>/poller-for records the poller's binaries and settings. A reboot removes it together with the pins.
#pragma once

#include "base/files.h"
#include "controller/host/data_port_state.h"
#include "controller/supervision/poller_process.h"
#include "controller/supervision/supervise.h"

#include <functional>
#include <string>
#include <thread>

namespace neuwerk::daemon {

class StandingPoller {
public:
	StandingPoller(Files &files, const Clock &clock, const Config &config, const Facts &facts);

	// Supervises the poller on a thread until take_over(), because attaching the programs takes seconds.
	void begin();
	// Call it when the programs are attached. The caller then ticks the supervisor. `wait` pauses, and
	// returns false if neuwerkd was asked to stop.
	void take_over(const std::function<bool(Duration)> &wait);

	PollerProcess process;
	Supervisor supervisor;

private:
	Files &files_;
	const Clock &clock_;
	std::string note_path_, note_;
	bool fits_;
	std::jthread ticker_;
};

} // namespace neuwerk::daemon
