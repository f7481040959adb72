// Logs each change of the leader, and a leaderless period that outlasts an election.
#pragma once

#include "base/clock.h"
#include "base/log.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace neuwerk::daemon {

class LeaderLog {
public:
	// An election takes less time than this.
	static constexpr Duration timeout = std::chrono::seconds(2);

	struct Entry {
		log::Level level;
		std::string line;
	};
	// `leader`: its node id; empty: none is known. Returns nullopt if there is nothing to log.
	[[nodiscard]] std::optional<Entry> update(const std::string &leader, bool is_self, std::uint64_t term,
						  Instant now);

private:
	std::optional<std::string> logged_; // the leader of the last line
	std::uint64_t logged_term_ = 0;     // and its term: the same node may be elected again
	std::optional<Instant> lost_since_; // no leader is known
};

} // namespace neuwerk::daemon
