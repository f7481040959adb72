// Defines the interface through which the leader reads and writes the Store.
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

// Wraps the node's own Store, which must outlive the result. Use it only on the leader. Reads are local, but
// writes require every revision that was read, so a deposed leader commits nothing.
[[nodiscard]] std::shared_ptr<LeaderRecords> leader_records_of(state::Store &store);

} // namespace neuwerk::cluster
