// Runs the user's command without access to the machine's resolvers, processes and appliances.
#pragma once

#include "sandbox/caller.h"

#include <csignal>

namespace neuwerk::cli {

inline constexpr std::chrono::milliseconds tick_period{250};
inline constexpr std::array forwarded_signals{SIGHUP,  SIGINT,  SIGQUIT, SIGTERM,
					      SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH};

// Also blocks SIGCHLD. Returns the set of these signals.
[[nodiscard]] sigset_t block_forwarded_signals(sigset_t &before);
// Decides whether this process passes a signal on. `code` is its si_code.
[[nodiscard]] bool is_for_child(int signal_number, int code);

// `prepare` runs in the child, as root. `tick` runs in this process, while the command does. Returns the wait
// status, after all processes of the command have ended.
[[nodiscard]] Result<int> run_confined(const std::vector<std::string> &command, const Caller &caller,
				       const Step &prepare, const std::function<void()> &tick);

// Ends this process with the same exit code or signal.
[[noreturn]] void exit_like(int wait_status);

} // namespace neuwerk::cli
