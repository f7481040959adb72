// Opens the store of a standalone node or of a cluster member. The event loop runs while it waits.
#pragma once

#include "controller/modes/raft/membership.h"
#include "controller/component/context.h"

namespace neuwerk::daemon {

[[nodiscard]] Result<std::unique_ptr<state::Store>> open_standalone_store(Context &context);
// A standalone node with the records of a cluster needs their key. Otherwise it would encrypt new secrets
// with a second key, and no backup would open.
[[nodiscard]] Result<> check_key(const state::Store &store, const crypto::SealingKey &sealing);

// Joins or creates the cluster if the node is not enrolled. `on_damage` reports a corrupt store that was
// replaced.
[[nodiscard]] Result<std::unique_ptr<Membership>>
open_membership(Context &context, const crypto::SealingKey &sealing,
		const std::function<void(const Error &)> &on_damage);

} // namespace neuwerk::daemon
