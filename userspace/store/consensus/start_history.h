// Detects a rollback of a member's disk, by comparing its start history with its peers' records of it.
//
//   start ─► StartHistory::begin, durable ─► peers exchange their Raft state and their record of each other
//         ─► has_forgotten()?  no: peers record the new start (PeerStates::follow)
//                              yes: the member stops taking part; see rollback_recovery.h
//
// Each node checks only itself, never another node. The code uses no clock, files or randomness.
#pragma once

#include "store/consensus/message.h"

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::consensus {

// Identifies one start of a member. Two starts from one disk snapshot have the same number but different
// marks.
struct StartId {
	std::uint64_t number = 0; // from 1; 0: not reported
	std::uint64_t mark = 0;   // random

	bool operator==(const StartId &) const = default;
};

// The Raft state that a member reports. It covers only the durable log, so no crash can undo it.
struct Standing {
	StartId life;
	Term term = 0;
	Index commit = 0;           // at most last_index
	Term commit_term = 0;       // of the entry there; not sent to peers
	Index last_index = 0;       // of its log
	Term last_term = 0;         // of the entry there
	NodeId leader = 0;          // the leader that it knows, possibly itself; 0: none
	std::vector<NodeId> voters; // all voters of its configuration
	bool has_forgotten = false; // it has detected its disk rollback, and its vote does not count

	bool operator==(const Standing &) const = default;
};

// One member's record of a peer's last reported state.
struct Remembered {
	StartId life;
	Term term = 0;
	Index commit = 0;

	bool operator==(const Remembered &) const = default;
};

// A member's own start history. It must be durable before the node sends anything after a start.
class StartHistory {
public:
	static constexpr std::size_t limit_count = 256; // older starts cannot be checked

	void begin(std::uint64_t mark);
	[[nodiscard]] StartId newest() const; // number 0: none yet
	// Whether the history contains this start. Also true for a start that is too old to check.
	[[nodiscard]] bool knows(const StartId &life) const;

	[[nodiscard]] std::string encode() const;
	[[nodiscard]] static Result<StartHistory> decode(std::string_view bytes);

private:
	std::deque<StartId> start_history_; // oldest first, numbers without a gap
};

// The last reported state of all peers. Save a new start id promptly; other changes may wait a minute.
class PeerStates {
public:
	static constexpr std::size_t limit_count = 256; // further members are not recorded

	[[nodiscard]] Remembered of(NodeId node) const;
	// Records the state of a peer that has checked itself against our record. It does not apply to a peer
	// that was rolled back, is a clone, or has not received our record yet. Returns true for a new start
	// id.
	bool follow(NodeId node, const Standing &told);
	// Raft ids are never used again.
	void keep_only(const std::function<bool(NodeId)> &is_member);

	[[nodiscard]] std::string encode() const;
	[[nodiscard]] static Result<PeerStates> decode(std::string_view bytes);

private:
	std::map<NodeId, Remembered> peer_states_;
};

// Compares a node's start history and Raft state with a peer's record of it. Returns the evidence of a disk
// rollback, or nullopt if there is none.
[[nodiscard]] std::optional<std::string> has_forgotten(const StartHistory &lives, const Standing &own,
						       const Remembered &remembered);

} // namespace neuwerk::consensus
