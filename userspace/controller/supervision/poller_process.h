// Runs the poller in its own process group without inherited descriptors, and detects it by its lock.
#pragma once

#include "base/helper/requests.h"
#include "controller/config/config.h"
#include "controller/supervision/supervise.h"

#include <string>
#include <vector>

namespace neuwerk::daemon {

// In neuwerkd, the helper starts, signals and reaps the process, with its own copy of the command.
class PollerProcess final : public Launcher {
public:
	// `command` is the program and its arguments; `lock` the file that it holds with flock while it
	// lives; `socket` the one that it serves.
	PollerProcess(std::vector<std::string> command, std::string lock, std::string socket,
		      helper::StartProgram start = {});

	[[nodiscard]] Result<pid_t> launch() override;
	[[nodiscard]] std::optional<std::string> reap(pid_t pid) override;
	void signal(pid_t pid, int number) override;
	[[nodiscard]] bool lock_is_held() override;
	[[nodiscard]] std::optional<pid_t> holder() override;

	// A standby initialises while another poller serves, and then suspends itself. The next launch()
	// resumes it if it is ready. Otherwise launch() kills it and starts a new poller.
	void launch_standby();
	[[nodiscard]] bool is_standby_starting() const;

private:
	[[nodiscard]] int standby_state() const; // si_code of waitid(2); 0: it runs

	pid_t standby_ = 0;
	std::vector<std::string> command_;
	std::string lock_;
	std::string socket_;
	helper::StartProgram start_;
};

// The poller that the configuration describes.
[[nodiscard]] PollerProcess poller_of(const Config &config);

} // namespace neuwerk::daemon
