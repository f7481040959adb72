// Splits neuwerkd into a privileged helper, which reads no network, and a daemon without privileges.
//
// The daemon keeps the process id, so signals, exit codes and systemd's notifications concern it alone. The
// helper is its child, and ends when the socket between them closes.
#pragma once

#include "base/fd.h"
#include "controller/config/config.h"

#include <thread>

namespace neuwerk::daemon {

struct ConfigSource {
	std::string path;
	ClusterFlags flags;
	ConfigSections sections;
};

// Gives the stored files to the daemon's user, starts the helper, and changes this process to that user.
// Returns the socket to the helper. Call it while the process has one thread.
[[nodiscard]] Result<Fd> fork_helper(const ConfigSource &source, const Config &config);
// Continues as the helper after restart_helper().
[[noreturn]] void resume_helper(const ConfigSource &source, Fd socket);

// Connects this process to the helper. If the helper dies, the process exits, so that systemd restarts both.
class HelperProcess {
public:
	explicit HelperProcess(Fd socket);
	~HelperProcess(); // It waits for the end of the helper.
	HelperProcess(const HelperProcess &) = delete;
	HelperProcess &operator=(const HelperProcess &) = delete;

private:
	Fd socket_;
	std::jthread watcher_;
};

[[nodiscard]] dataplane::CorridorSpec datapath_spec_of(const Config &config);

} // namespace neuwerk::daemon
