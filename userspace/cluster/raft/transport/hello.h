// The first frame of a stream: who speaks to whom, in which cluster, in which version.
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

// Whether `theirs` answers to `ours`. `certified`: whom the peer's certificate names. Fails with conflict and
// names the first thing that differs, with both values. Terms and feature levels may differ, and protocol
// versions by one.
[[nodiscard]] Result<> check_hello(const Hello &theirs, const Hello &ours, consensus::NodeId certified);

} // namespace neuwerk::cluster
