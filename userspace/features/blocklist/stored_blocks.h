// Replicates blocks through the store of a Raft cluster, so that they also reach members without a fabric.
//
// A record holds the latest event of its network, which may be an unblock. Each member writes those that the
// store lacks, so a block that was made without a quorum spreads later.
#pragma once

#include "controller/modes/fabric/event_log.h"
#include "store/state/state.h"

namespace neuwerk::daemon {

// Safe from every thread. It must be destroyed before the store.
class StoredBlocks {
public:
	StoredBlocks(EventLog &log, state::Store &store);

	void write_missing(); // does not wait
	// Returns false if the store has not committed the log's event of this network in time.
	[[nodiscard]] bool commit(const std::string &network);

private:
	void on_record(const std::string &key, const std::optional<std::string> &value);
	[[nodiscard]] bool is_stored(const Restriction &block) const; // with mutex_
	void write(const Restriction &block);

	EventLog &log_;
	state::Store &store_;
	mutable std::mutex mutex_;
	std::condition_variable changed_;
	std::map<std::string, std::uint64_t> stamps_; // of the records, by network
	std::shared_ptr<state::Store::Watch> watch_;  // last: it uses the other members
};

} // namespace neuwerk::daemon
