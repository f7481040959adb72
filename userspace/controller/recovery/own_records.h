// Summarises the records that users created on this node. A node does not take them into a cluster it joins.
#pragma once

#include "store/state/state.h"

#include <cstdint>
#include <optional>
#include <string>

namespace neuwerk::daemon {

struct OwnRecords {
	std::string cluster_id; // empty: this node was standalone
	std::uint64_t epoch = 1;
	// For example "a policy of revision 12, 3 accounts". Empty if neuwerkd generated all records.
	std::string made;
};

[[nodiscard]] Result<OwnRecords> read_own_records(const state::Store &store);
// Does the same for a store that is not open. Returns nullopt if there is no store.
[[nodiscard]] Result<std::optional<OwnRecords>> inspect_own_records(const state::Options &options);

} // namespace neuwerk::daemon
