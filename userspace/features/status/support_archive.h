// Builds the support archive of this node from the files of all components.
#pragma once

#include "controller/modes/raft/cluster_node.h"

namespace neuwerk::daemon {

// Returns a tar.gz file. Do not call it on the control thread.
[[nodiscard]] Result<std::string> support_archive(const Context &context, const ClusterNode &cluster,
						  std::uint64_t finding_count);

} // namespace neuwerk::daemon
