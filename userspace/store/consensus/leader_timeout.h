// Defines how long a request waits while there is no leader.
#pragma once

namespace neuwerk::consensus {

// In election timeouts: an election takes one or two from the last heartbeat on, and longer where a disk is
// slow.
inline constexpr int patience_without_leader = 3;

} // namespace neuwerk::consensus
