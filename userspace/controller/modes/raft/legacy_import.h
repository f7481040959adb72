// Imports the state directory of the earlier Rust implementation into the store.
#pragma once

#include "controller/modes/raft/cluster_node.h"

namespace neuwerk::daemon {

// A standalone node imports at its first start. A member imports if `migrate_from_local` is set.
[[nodiscard]] Result<> import_legacy_state(Context &context, ClusterNode &node,
					   const PolicyController &controller);

} // namespace neuwerk::daemon
