// The Store as whoever leads reads and writes it.
#pragma once

#include "base/result.h"
#include "store/state/state.h"

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

// Linearizable reads, writes that conflict instead of overwriting.
class LeaderRecords {
public:
	virtual ~LeaderRecords() = default;
	[[nodiscard]] virtual Result<std::optional<state::Record>> get(std::string_view key) = 0;
	[[nodiscard]] virtual Result<std::vector<state::Record>> list(std::string_view prefix) = 0;
	[[nodiscard]] virtual Result<> write(state::Write write) = 0;
};

// The node's own Store. Reads are local: it is asked on the leader only, and what it writes is guarded by
// every revision that was looked at, so a leader that was deposed without knowing it commits nothing. `store`
// outlives it.
[[nodiscard]] std::shared_ptr<LeaderRecords> leader_records_of(state::Store &store);

} // namespace neuwerk::cluster
