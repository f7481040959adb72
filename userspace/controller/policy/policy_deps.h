// Declares the dependencies and utilities that the classes of the policy controller share.
#pragma once

#include "base/clock.h"
#include "base/text.h"
#include "controller/policy/enforcer.h"
#include "controller/policy/generations.h"
#include "controller/policy/policy_file_cache.h"

#include <algorithm>
#include <functional>

namespace neuwerk::daemon {

class Routes;

struct PolicyDeps {
	// Runs on another thread. The function that it returns runs later, serialised with the writes.
	using BackgroundWork = std::function<std::function<void()>()>;

	Enforcer &enforcer;
	PolicyFileCache &copy;
	Files &files;
	Generations &generations;
	const Clock &clock;                   // for retries
	std::function<std::int64_t()> now_ms; // Unix time, for records and deadlines
	// Whether this node makes the automatic writes. Empty: no other node shares the repository.
	std::function<bool()> leads = {};
	// Runs a blocking call. Meanwhile, another thread may call any method of the controller that does not
	// wait for the repository. Empty: there is no other thread.
	std::function<Result<>(const std::function<Result<>()> &call)> wait_for = {};
	// Calls Enforcer::flip and migrates the DNS grants. Empty: there are no grants.
	// The policy is null if its hostname rules have not changed.
	std::function<Result<>(const model::Policy *, const policy::Surroundings &, std::uint32_t generation)>
		flip = {};
	std::function<void(BackgroundWork)> background = {}; // Empty: the work runs immediately.

	[[nodiscard]] bool is_leader() const
	{
		return !leads || leads();
	}
	[[nodiscard]] Result<> run_blocking(const std::function<Result<>()> &call) const
	{
		return wait_for ? wait_for(call) : call();
	}
	void run_in_background(BackgroundWork work) const
	{
		background ? background(std::move(work)) : work()();
	}
	Routes *routes = nullptr; // for warnings; null: they are not checked
};

// Exponential backoff. Assigning {} resets it.
struct PolicyRetry {
	static constexpr Duration first_delay = std::chrono::seconds(1);
	static constexpr Duration longest_delay = std::chrono::seconds(60);

	Duration delay = first_delay;
	Instant due{};

	void postpone(const Clock &clock)
	{
		due = clock.now() + delay;
		delay = std::min(delay * 2, longest_delay);
	}
};

[[nodiscard]] inline std::unexpected<Error> in_context(std::string_view context, const Error &error)
{
	return fail(error.kind, text(context, ": ", error.what));
}

} // namespace neuwerk::daemon
