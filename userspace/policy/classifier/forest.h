// The parts of a forest in the making (abi/forest.h).
#pragma once

#include "policy/classifier/box.h"
#include "policy/classifier/diagram.h"
#include "policy/classifier/entries.h"

#include <optional>

namespace neuwerk::policy {

using Words = std::vector<__u64>; // a half of `policy_nodes`

struct Trees {
	std::vector<__u64> roots;
	Boxes left; // that none of them holds everywhere
};

// Appends at most `tree_limit` trees to `words`, with at most `copy_limit` boxes more than were given.
// Nothing: they would end behind `word_limit`.
[[nodiscard]] std::optional<Trees> grow_trees(Boxes boxes, std::size_t tree_limit, std::size_t copy_limit,
					      std::size_t word_limit, Words &words);

// Tells each box which later trees may hold an earlier box for one of its packets.
void mark_needed_trees(std::span<const __u64> roots, Words &words);

[[nodiscard]] inline nw_box stored_form(const Box &box)
{
	const auto &[source, destination, service, source_port] = box.range;
	return {source.first,
		source.last - source.first,
		destination.first,
		destination.last - destination.first,
		NW_LANES(service.first, source_port.first),
		NW_LANES(service.last, source_port.last) | NW_LANE_GUARDS | __u64{box.order} << NW_LANE_BITS};
}

// The values of one field, numbered so that each set is few ranges of numbers.
struct Classes {
	std::vector<Slice> slices;   // from values to numbers, as references to decisions
	std::vector<Intervals> sets; // as numbers
};
// Nothing: the sets overlap in too many ways.
[[nodiscard]] std::optional<Classes> classes_of(const std::vector<Intervals> &sets, std::uint32_t max);

} // namespace neuwerk::policy
