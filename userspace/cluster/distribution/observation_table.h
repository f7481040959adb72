// Holds the latest counters and findings of each data plane at its parent, within a memory budget.
#pragma once

#include "base/result.h"
#include "cluster/distribution/fleet.h"

#include <deque>

namespace neuwerk::distribution {

// Both limits count unpacked JSON, so they also bound the work of a query.
inline constexpr std::size_t items_limit_bytes = std::size_t{512} << 10; // one list of one node
inline constexpr std::size_t observations_limit_bytes = std::size_t{64} << 20;

// Returns how many findings each node of a fleet of this size may send.
[[nodiscard]] std::uint32_t finding_limit_for(std::size_t node_count);
[[nodiscard]] v1::PackedItems pack_items(const Result<std::string> &json);
[[nodiscard]] Result<std::string> unpack_items(const v1::PackedItems &items);

enum class ObservedPart { counters, findings, group_hits, threats, rule_hits, answer };

class ObservationTable {
public:
	// Drops the lists that do not fit, and notes that in their `gap`.
	void put(v1::Observations observations, Instant now);
	void keep_only(const FleetTable &fleet);
	void copy_to(v1::Fleet &fleet, ObservedPart part, Instant now) const;

	// A relay passes each update on, the oldest first.
	[[nodiscard]] std::optional<v1::Observations> take_update(Instant now);
	void mark_all_updated();

private:
	struct Row {
		v1::Observations observations;
		Instant sent;
		std::size_t bytes = 0;
		bool is_queued = false;

		[[nodiscard]] v1::Observations at(Instant now) const;
	};
	void enqueue(Row &row);

	std::map<std::string, Row> rows_;
	std::deque<std::string> updates_; // each row at most once
	std::size_t bytes_ = 0;
};

} // namespace neuwerk::distribution
