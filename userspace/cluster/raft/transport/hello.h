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
// conflict and names the first difference, with both values. Terms and feature levels may differ, and
// protocol versions may differ by one.
[[nodiscard]] Result<> check_hello(const Hello &theirs, const Hello &ours, consensus::NodeId certified);

} // namespace neuwerk::cluster
