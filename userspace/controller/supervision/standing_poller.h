// The poller over the restarts of neuwerkd: it serves on while none runs, and the next one keeps it when it
// fits.
//
//   1. what is pinned is what this start would pin   begin(): it is adopted, or started at once, before
//                                                    anything is loaded or verified
//   2. other ports, another version, nothing pinned  it serves until the new programs are attached and
//                                                    a standby is ready; then it ends
//
// <run>/poller-for says what the poller was started for. It goes with a reboot, as the pins do.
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

	// Looks after it on a thread of its own until take_over(): attaching the programs takes seconds.
	void begin();
	// Once they are attached. From here on the caller looks after the supervisor. `wait` returns later,
	// or false when somebody wants an end.
	void take_over(const std::function<bool(Duration)> &wait);

	PollerProcess process;
	Supervisor supervisor;

private:
	Files &files_;
	const Clock &clock_;
	std::string note_path_, note_;
	bool fits_;
	std::jthread care_;
};

} // namespace neuwerk::daemon
