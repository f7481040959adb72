// Declares the steps that build a forest (abi/forest.h).
#pragma once

#include "abi/verdict.h"
#include "policy/classifier/box.h"
#include "policy/classifier/compile.h"

#include <optional>

namespace neuwerk::policy {

using Words = std::vector<__u64>; // a bank of `policy_nodes`

struct Trees {
	std::vector<__u64> roots;
	Boxes left; // that no tree holds completely
	std::vector<Hiding> hidings;
	bool fit = true; // false: the trees exceed the word limit, with these boxes left
};

// Appends at most `tree_limit` trees to `words`, with at most `copy_limit` boxes more than were given.
[[nodiscard]] Trees grow_trees(Boxes boxes, std::size_t tree_limit, std::size_t copy_limit,
			       std::size_t word_limit, Words &words);

// Marks in each box which later trees may hold an earlier box for one of its packets.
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

// Orders count from 1. Where an entry is itself what the second pass would find, its decision says so.
[[nodiscard]] std::vector<nw_decision> decisions_of(const auto &entries, std::size_t spare_count = 0)
{
	std::vector<nw_decision> decisions;
	decisions.reserve(entries.size() + 1 + spare_count);
	decisions.resize(entries.size() + 1);
	decisions[0] = {.verdict = NW_VERDICT_dropped_no_policy,
			.group = NW_NO_GROUP,
			.rule = NW_NO_RULE,
			.audit_group = NW_NO_GROUP,
			.audit_rule = NW_NO_RULE};
	bool is_before_audit_deny = false;
	for (std::size_t order = entries.size(); order > 0; order--) {
		const Entry &entry = entries[order - 1];
		decisions[order] = entry.decision;
		if (entry.audit_denies)
			decisions[order] = with_audit_deny(entry.decision, entry.decision);
		else if (is_before_audit_deny && !entry.in_audit_pass && !entry.is_audited)
			decisions[order].flags |= NW_DECISION_ASKS_AUDIT;
		is_before_audit_deny |= entry.audit_denies;
	}
	bool follows_report = false; // The second pass may end at an earlier entry that only reports.
	for (std::size_t order = 1; order <= entries.size(); order++) {
		const Entry &entry = entries[order - 1];
		if (follows_report && (entry.in_audit_pass || !entry.is_audited))
			decisions[order].flags |= NW_DECISION_ASKS_AUDIT;
		follows_report |= entry.is_only_in_audit_pass();
	}
	return decisions;
}

// The values of one field, numbered so that each set is few ranges of numbers.
struct Classes {
	std::vector<Slice> slices;   // from values to numbers, as references to decisions
	std::vector<Intervals> sets; // as numbers
};
// Returns nothing if the sets overlap in too many ways.
[[nodiscard]] std::optional<Classes> classes_of(const std::vector<Intervals> &sets, std::uint32_t max);

} // namespace neuwerk::policy
