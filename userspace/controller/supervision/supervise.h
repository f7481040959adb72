// Keeps one poller or proxy running. It starts and restarts the process, or adopts that of an earlier
// neuwerkd.
//
// The process holds a lock file while it runs, so a second one never starts. The states are:
//   1. waiting   After a delay: → adopted if the lock is held, otherwise launch and → running.
//   2. running   It is our child. Its exit is logged, and → waiting. The delay doubles from 0.1 s up to
//                10 s, and is reset after a run of 30 s.
//   3. adopted   It is not our child. When the lock is free, → waiting.
//   4. stopping  It got SIGTERM, and is killed after 5 s. Then → stopped.
//   5. stopped
//   6. renewing  As in 4, but it is killed after 0.3 s. Then a new process is launched at once.
#pragma once

#include "base/clock.h"
#include "base/result.h"

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>

namespace neuwerk::daemon {

class Launcher {
public:
	virtual ~Launcher() = default;
	[[nodiscard]] virtual Result<pid_t> launch() = 0;
	// Describes the child's exit ("exit code 77", "signal 9"), or returns nullopt while it runs.
	[[nodiscard]] virtual std::optional<std::string> reap(pid_t pid) = 0;
	virtual void signal(pid_t pid, int number) = 0;
	[[nodiscard]] virtual bool lock_is_held() = 0;
	[[nodiscard]] virtual std::optional<pid_t> holder() = 0; // of the lock, when it answers
};

class Supervisor {
public:
	// Names the process in the log, and says what its end means for traffic.
	struct Subject {
		const char *name, *consequence;
	};
	Supervisor(Launcher &launcher, const Clock &clock,
		   Subject subject = {"the poller", "established flows go on, new ones wait for its restart"})
	    : launcher_(launcher), clock_(clock), subject_(subject)
	{
	}

	// Call it often, and on SIGCHLD. Never blocks.
	void tick();
	void stop();
	// Replaces a running poller that has lost its ports. The new one adopts its state as after a crash.
	void renew();
	[[nodiscard]] bool stopped() const
	{
		return state_ == State::stopped;
	}
	// Returns whether an earlier neuwerkd started the process.
	[[nodiscard]] bool has_adopted() const
	{
		return state_ == State::adopted;
	}
	[[nodiscard]] std::uint64_t restart_count() const
	{
		return restart_count_;
	}

	static constexpr Duration first_pause = std::chrono::milliseconds(100);
	static constexpr Duration longest_pause = std::chrono::seconds(10);
	static constexpr Duration healthy_after = std::chrono::seconds(30);
	static constexpr Duration stop_timeout = std::chrono::seconds(5);
	static constexpr Duration renewal_timeout = std::chrono::milliseconds(300);

private:
	enum class State { waiting, running, adopted, stopping, stopped, renewing };
	void begin();
	void terminate(State next, Duration timeout);
	void wait_and_retry();
	[[nodiscard]] bool is_gone();

	Launcher &launcher_;
	const Clock &clock_;
	Subject subject_;
	State state_ = State::waiting;
	Instant until_{};   // waiting: when to begin; stopping, renewing: when to kill
	Instant started_{}; // running
	Duration pause_ = first_pause;
	pid_t pid_ = 0; // 0: unknown
	bool is_child_ = false;
	std::uint64_t restart_count_ = 0;
};

} // namespace neuwerk::daemon
