// Converts a member's Raft state, and its record of a peer, to and from the wire format.
#pragma once

#include "store/consensus/start_history.h"

#include "neuwerk/v1/raft.pb.h"

namespace neuwerk::cluster {

void put_raft_state(const consensus::Standing &standing, v1::RaftStanding &out);
[[nodiscard]] consensus::Standing raft_state_of(const v1::RaftStanding &told);

void put_remembered(const consensus::Remembered &remembered, v1::RaftStanding &out);
[[nodiscard]] consensus::Remembered remembered_of(const v1::RaftStanding &told);

} // namespace neuwerk::cluster
