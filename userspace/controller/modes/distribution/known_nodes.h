// Stores the last known state of each data plane, so that a restart or a failed member hides none of them.
#pragma once

#include "cluster/distribution/distribution.h"
#include "store/state/session.h"

#include <atomic>

namespace neuwerk::daemon {

// Safe from every thread.
class KnownNodes {
public:
	// A heartbeat alone causes a write only this often.
	static constexpr Duration refresh_period = std::chrono::hours(1);
	// After a start, the nodes that were connected have this long to reconnect before they count as
	// stale.
	static constexpr Duration reconnect_timeout =
		distribution::DialOrder::longest_pause + distribution::Subscriber::dial_timeout;

	KnownNodes(state::Store &store, const Clock &clock, std::function<std::int64_t()> now_ms);

	[[nodiscard]] Result<> save(const v1::Fleet &updated);
	enum class Add { all, disconnected }; // according to the record
	// Adds the stored nodes that `fleet` lacks, and removes the forgotten ones.
	[[nodiscard]] Result<> complete(v1::Fleet &fleet, Add wanted) const;
	// Members and relays keep a silent node in memory for a day. A marker hides it for that time.
	[[nodiscard]] Result<> forget(state::Session &session, const std::string &node_id) const;
	[[nodiscard]] Result<std::set<std::string>> forgotten() const;
	[[nodiscard]] bool awaits_reconnections() const
	{
		return clock_.now() - started_ < reconnect_timeout;
	}
	[[nodiscard]] bool is_full() const
	{
		return count_ >= distribution::FleetTable::node_limit_count;
	}

private:
	[[nodiscard]] Result<> add_changes(const v1::FleetNode &node,
					   std::vector<state::Operation> &operations) const;

	state::Store &store_;
	const Clock &clock_;
	const std::function<std::int64_t()> now_ms_;
	const Instant started_;
	mutable std::atomic<std::size_t> count_ = 0; // as of the last complete()
};

} // namespace neuwerk::daemon
