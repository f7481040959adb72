// Prepares the merge of concurrent policy revisions in the background, and writes it.
#pragma once

#include "controller/modes/leaderless/store/versioned_store.h"

#include <future>

namespace neuwerk::daemon {

// For the thread of the VersionedStore.
class PolicyMerger {
public:
	static constexpr int attempt_limit_count = 5; // for the same revisions, after failures that may pass
	static constexpr Duration retry_delay = std::chrono::seconds(10);
	static constexpr Duration hold_limit = std::chrono::seconds(10);

	// `prepare` runs on another thread, because compiling must not delay writes.
	using Prepare = std::function<Result<leaderless::PolicyText>(const leaderless::Divergence &)>;
	PolicyMerger(leaderless::VersionedStore &versions, const Clock &clock, Prepare prepare)
	    : versions_(versions), clock_(clock), prepare_(std::move(prepare))
	{
	}

	// Every member prepares the merge, so that each can give the obstacle. Only one of them may write it.
	void poll(const std::function<bool()> &may_write);
	// Whether a merge may follow soon. The node then keeps the policy that it enforces, because the
	// winner alone would lift the loser's new denies for a moment.
	[[nodiscard]] bool holds_enforcement() const;
	// Waits for the work in the background.
	void finish() const;
	// Says why the current revisions are not merged. It is empty while that is undecided.
	[[nodiscard]] std::string obstacle() const;

private:
	void start();

	leaderless::VersionedStore &versions_;
	const Clock &clock_;
	Prepare prepare_;
	std::vector<leaderless::Id> diverged_; // the versions to which the members below belong
	std::optional<Result<leaderless::PolicyText>> outcome_;
	int attempt_count_ = 0;
	Instant diverged_since_{}, retry_due_{};
	std::future<Result<leaderless::PolicyText>> work_;
};

} // namespace neuwerk::daemon
