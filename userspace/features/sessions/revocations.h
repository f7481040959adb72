// Replicates revocations between the event log and the store, in both directions.
#pragma once

#include "controller/modes/fabric/event_log.h"
#include "features/sessions/revocation_kinds.h"
#include "store/state/state.h"

#include <atomic>
#include <set>

namespace neuwerk::daemon {

class Revocations final : RestrictionApplier {
public:
	explicit Revocations(EventLog &log);

	// The store must outlive EventLog::stop(). With a fabric only the leader writes to the store, because
	// it receives all events.
	void follow(state::Store &store, bool has_fabric = true);
	void stop()
	{
		watch_.reset();
	}
	// Waits until the store has committed the revocation. Returns false after a timeout.
	[[nodiscard]] bool await_stored(const Restriction &revocation);

private:
	void on_change(const Restriction &merged) override;
	[[nodiscard]] bool has_work() const override;
	void replicate(bool is_hourly_sweep) override;

	void merge_record(const std::string &key, const std::string &value);
	[[nodiscard]] std::vector<Restriction> next_unstored(const Restrictions &all, bool is_hourly_sweep);
	void propose_as_follower(state::Store &store, const std::vector<Restriction> &revocations);

	EventLog &log_;
	bool has_fabric_ = true; // set before store_
	std::atomic<state::Store *> store_ = nullptr;

	mutable std::mutex mutex_; // locked after the log's
	std::condition_variable stored_;
	std::set<std::pair<std::string, std::string>> unstored_; // topic and subject
	std::shared_ptr<state::Store::Watch> watch_;
};

} // namespace neuwerk::daemon
