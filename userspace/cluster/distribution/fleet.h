// Tracks the data planes that report to a parent, directly or through relays.
#pragma once

#include "cluster/distribution/protocol.h"

#include "neuwerk/v1/distribution.pb.h"

#include <map>
#include <optional>
#include <set>
#include <string>

namespace neuwerk::distribution {

inline constexpr std::uint64_t stale_heartbeat_count = 3;
[[nodiscard]] bool is_stale(const v1::FleetNode &node);
// The node whose release this one gets: itself, or its topmost relay.
[[nodiscard]] const std::string &root_of(const v1::FleetNode &node);
// Keeps the latest entry for a node that several parents report. Sorts by node id. Marks clones.
void keep_latest(v1::Fleet &fleet);

class FleetTable {
public:
	static constexpr std::size_t node_limit_count = 100'000;
	static constexpr Duration memory = std::chrono::hours(24);        // retention of a silent node
	static constexpr Duration clone_memory = std::chrono::minutes(2); // a refused clone retries sooner

	// Returns the entry for the caller to fill in, or null if the table is full of nodes with open
	// streams.
	[[nodiscard]] v1::FleetNode *heard(const std::string &node_id, Instant now);
	// Both require a node with an open stream. Such a node is never evicted.
	[[nodiscard]] v1::FleetNode &edit(const std::string &node_id);
	[[nodiscard]] const v1::FleetNode &at(const std::string &node_id) const;
	void closed(const std::string &node_id, Instant now);
	void relayed(v1::FleetNode node, const std::string &relay, Instant now);
	void forget_old(Instant now);
	void forget_if_stale(const std::string &node_id, Instant now);
	void note_clone(const v1::NodeFacts &clone, Instant now); // of a node in the table

	[[nodiscard]] bool contains(const std::string &node_id) const
	{
		return rows_.contains(node_id);
	}
	[[nodiscard]] std::size_t size() const
	{
		return rows_.size();
	}
	[[nodiscard]] std::optional<v1::FleetNode> find(const std::string &node_id, Instant now) const;
	[[nodiscard]] v1::Fleet all(Instant now) const;
	[[nodiscard]] std::size_t stale_count(Instant now) const;
	// Returns a relay's pending updates for its parent: at most behind_batch_count nodes.
	[[nodiscard]] v1::Fleet take_updates(Instant now);
	void mark_all_updated();

private:
	struct Row {
		v1::FleetNode node;
		Instant heard;
		std::string clone; // its hostname
		Instant clone_seen;

		[[nodiscard]] bool has_stream() const
		{
			return node.is_open() && node.via().empty();
		}
		[[nodiscard]] v1::FleetNode at(Instant now) const;
	};
	void forget_heard_before(Instant time);

	std::map<std::string, Row> rows_;
	std::set<std::string> updated_;
	std::string last_sent_; // updates are sent round-robin, so no node starves
};

} // namespace neuwerk::distribution
