// Decides which disk rollbacks and losses a simulated cluster must survive.
//
// No acknowledged write is lost unless a majority is rolled back or wiped at the same time:
//
//   1. A machine is stale from its crash until it has caught up, or until its vote has left the
//      configuration.
//   2. A peer that has received nothing from it since the copy cannot detect that, and counts with it.
//   3. At every moment, these machines together are fewer than a majority of the voters.
//
// Otherwise a majority has no trace of the write, and can elect a leader without it. No system survives that,
// so it is not simulated.
#pragma once

#include "simulator/cluster.h"

namespace neuwerk::simulator {

enum class Loss {
	too_much,
	entries, // A majority of the others has the lost entries, and no vote is lost.
	voice,   // Any of its messages may be wrong, so a peer must detect the rollback.
};
// Classifies the loss if the stopped machine restarts from the copy.
[[nodiscard]] Loss loss_by(Cluster &cluster, const Slot &slot, const DiskCopy &copy);
// Whether the machine may lose its disk.
[[nodiscard]] bool may_lose(Cluster &cluster, const Slot &slot);

} // namespace neuwerk::simulator
