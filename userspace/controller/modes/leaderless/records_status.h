// Describes the state of leaderless replication for operators.
#pragma once

#include "cluster/leaderless/replicator.h"
#include "controller/modes/leaderless/store/versioned_store.h"

#include <atomic>

namespace neuwerk::daemon {

// Both are false outside a failover pair.
struct PairRole {
	std::atomic<bool> is_preferred = false, is_active = false;
};

struct RecordsMember {
	std::string id, name, endpoint;
	bool is_self = false, is_up = false;
	std::optional<leaderless::PeerStatus> peer = {}; // while it is up and shares records
	std::string instance_id = {};                    // of its EC2 instance, if it has recorded one

	[[nodiscard]] std::string label() const; // "fw2 (10.0.0.2:3100)"
	[[nodiscard]] bool has_stored(std::uint64_t sequence) const;
	// Says why a write of that sequence has no effect there yet. Empty if it has.
	[[nodiscard]] std::string obstacle(std::uint64_t sequence) const;
};

struct RecordsStatus {
	std::string fabric;
	std::string separation = {}; // why this node shares no records; empty if it does
	std::uint64_t sequence = 0, digest = 0;
	std::size_t record_count = 0;
	std::vector<RecordsMember> members = {};
	std::vector<leaderless::Conflict> conflicts = {};
	std::string merge_obstacle = {}; // why the conflicts are not merged; empty if that is not known

	[[nodiscard]] bool has_peer() const;
	[[nodiscard]] bool has_fetched_all() const; // from at least one peer
	[[nodiscard]] std::size_t copy_count(std::uint64_t of_sequence) const;
	[[nodiscard]] std::size_t held_count() const;
	[[nodiscard]] std::vector<std::string> warnings() const;
	[[nodiscard]] std::string json() const;
};

} // namespace neuwerk::daemon
