// Copies the revocations of the store that a restore replaces into the restored one.
#pragma once

#include "store/state/state.h"

namespace neuwerk::daemon {

// They are revocation events, revoked tokens, disabled accounts and retired signing keys. Returns the number
// of records that it has written.
[[nodiscard]] Result<std::size_t> keep_later_revocations(const state::Store &replaced,
							 state::Store &restored);

} // namespace neuwerk::daemon
