// Maps the store's records to units, which win or lose a conflict as a whole, and back.
//
// Most records are one unit each. A CA and its key are one unit, as are an integration and its name. Each
// signing key and each threat silence is a unit of its own, although the store keeps them in lists.
#pragma once

#include "base/crypto/crypto.h"
#include "controller/modes/leaderless/store/projection.h"

namespace neuwerk::leaderless {

// The record is shared, and is not a part of the policy.
[[nodiscard]] bool is_in_unit(std::string_view key);

// Returns the versions that a local write makes.
[[nodiscard]] Result<std::vector<Item>> items_of_write(const Operations &operations,
						       const state::Store &store, const Replica &replica,
						       std::int64_t now_ms);
// Returns versions for everything that was changed while writes were not intercepted.
[[nodiscard]] Result<std::vector<Item>> items_of_unversioned(const state::Store &store,
							     const Replica &replica, std::int64_t now_ms);

void project_units(const Commit &commit, const Replica &after, const crypto::SealingKey &sealing,
		   Projection &projection);

} // namespace neuwerk::leaderless
