// Defines the first frame of a stream, which names the sender, the receiver, the cluster and the version.
#pragma once

#include "base/result.h"
#include "store/consensus/message.h"

#include <cstdint>
#include <string>

namespace neuwerk::cluster {

struct Hello {
	std::uint32_t protocol_version;
	std::uint32_t feature_level;
	std::string cluster_id;
	consensus::NodeId from, to;
	consensus::Term term;
};

// Checks that `theirs` matches `ours`. `certified` is the raft id of the peer's certificate. Fails with
// conflict and names the first difference, with both values. Terms may differ, protocol versions may differ
// by one, and the feature level must be at least that of the previous release.
[[nodiscard]] Result<> check_hello(const Hello &theirs, const Hello &ours, consensus::NodeId certified);

} // namespace neuwerk::cluster
