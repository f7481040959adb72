// What the records of this node say that a person made: whoever joins a cluster brings none of it.
#pragma once

#include "store/state/state.h"

#include <cstdint>
#include <optional>
#include <string>

namespace neuwerk::daemon {

struct OwnRecords {
	std::string cluster_id; // empty: this node stood alone
	std::uint64_t epoch = 1;
	// "a policy of revision 12, 3 accounts"; empty: nothing but what neuwerkd makes by itself.
	std::string made;
};

[[nodiscard]] Result<OwnRecords> read_own_records(const state::Store &store);
// The same of a Store that nobody has open; nullopt: there is none.
[[nodiscard]] Result<std::optional<OwnRecords>> look_at_own_records(const state::Options &options);

} // namespace neuwerk::daemon
