// What the members of a cluster tell each other, and what the log holds, as values; terms of the Raft paper.
#pragma once

#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::consensus {

using Index = std::uint64_t;  // of a log entry, from 1
using Term = std::uint64_t;   // 0: none yet
using NodeId = std::uint64_t; // raft id: of one incarnation of a node, never reused; 0: nobody

// Numbers as raft-rs (eraftpb) has them; a single ConfChange (1) is never written.
enum class EntryKind : std::uint8_t { command = 0, configuration = 2 };

struct LogEntry {
	Term term = 0;
	Index index = 0;
	EntryKind kind = EntryKind::command;
	std::string data; // empty command: a leader's no-op

	bool operator==(const LogEntry &) const = default;
};

// What of a node's memory must outlive it (Raft paper, figure 2), with the commit index (findings, duty U1).
struct HardState {
	Term term = 0;
	NodeId vote = 0; // in that term; 0: nobody
	Index commit = 0;

	bool operator==(const HardState &) const = default;
};

// Who votes and who only learns. While `outgoing` holds somebody the configuration is joint: both majorities
// count (Raft dissertation §4.3).
struct Configuration {
	std::vector<NodeId> voters, learners; // ascending
	std::vector<NodeId> outgoing;         // the voters before
	std::vector<NodeId> learners_next;    // voters before that learn from the end of the joint phase on
	bool auto_leave = false;              // the leader ends the joint phase by itself

	[[nodiscard]] bool empty() const
	{
		return voters.empty() && learners.empty() && outgoing.empty() && learners_next.empty();
	}
	[[nodiscard]] bool holds(NodeId node) const; // in whatever part
	[[nodiscard]] bool votes(NodeId node) const; // counts in one of the majorities

	bool operator==(const Configuration &) const = default;
};

// As it is stored and handed to the core: for each of the four lists its count, then its ids, then
// auto_leave, all 64 bits little-endian. Empty bytes are the empty configuration.
[[nodiscard]] std::string encode(const Configuration &configuration);
[[nodiscard]] Result<Configuration> decode_configuration(std::string_view bytes);

// One step of a change; all steps of a change take effect together.
struct MemberChange {
	enum class Kind : std::uint8_t { add_voter = 0, remove = 1, add_learner = 2 };
	Kind kind;
	NodeId node;

	bool operator==(const MemberChange &) const = default;
};

enum class Role { follower, candidate, leader, pre_candidate };

struct Progress { // of a member, as its leader knows it
	enum class State { probe, replicate, snapshot };
	Index matched = 0, next = 0;
	State state = State::probe;
	Index pending_snapshot = 0;      // sent and not reported yet; 0: none
	bool is_recently_active = false; // heard of within the last election timeout
};

enum class MessageKind : std::uint8_t {
	propose = 2,
	append = 3,
	append_response = 4,
	request_vote = 5,
	request_vote_response = 6,
	snapshot = 7,
	heartbeat = 8,
	heartbeat_response = 9,
	transfer_leader = 13,
	timeout_now = 14,
	read_index = 15,
	read_index_response = 16,
	request_pre_vote = 17,
	request_pre_vote_response = 18,
};

// What a snapshot message names; the image itself travels beside it (StateMachine::install).
struct SnapshotInfo {
	Index index = 0;
	Term term = 0;
	Configuration configuration;
	std::string token; // SHA-256 of the image, 32 bytes

	bool operator==(const SnapshotInfo &) const = default;
};

struct Message {
	MessageKind kind{};
	NodeId from = 0, to = 0;
	Term term = 0;     // of the sender; 0 for propose and read_index
	Term log_term = 0; // of the entry before `entries`, or of the sender's last entry
	Index index = 0;   // of that entry
	Index commit = 0;
	Term commit_term = 0;
	bool reject = false;
	Index reject_hint = 0;
	Index request_snapshot = 0;
	std::int64_t priority = 0;
	std::string context; // read_index: whose read it is; request_vote: a transfer
	std::vector<LogEntry> entries;
	std::optional<SnapshotInfo> snapshot;

	bool operator==(const Message &) const = default;
};

inline constexpr std::size_t message_entries_limit_count = 4096;
inline constexpr std::size_t message_context_limit_bytes = 64;
inline constexpr std::size_t members_limit_count = 64; // in each list of a configuration

// Everything in a peer's message that could make the core abort or remember nonsense, by the message alone:
// kind and its fields, terms and indexes that follow each other. Fails with invalid_argument and names the
// field. `peer`: whom the certificate of the connection names; `self`: who receives it.
[[nodiscard]] Result<> validate(const Message &message, NodeId peer, NodeId self);
// The same against a log that ends with `last_index`. The driver asks: what another thread knows of the log
// is old, and an answer may arrive before the entry that it accepts is written here.
[[nodiscard]] Result<> validate_indexes(const Message &message, Index last_index);

[[nodiscard]] std::string_view name(MessageKind kind);
// What it takes in memory, but for a few hundred bytes.
[[nodiscard]] std::size_t memory_bytes(const Message &message);

} // namespace neuwerk::consensus
