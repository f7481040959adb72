// Finds the traffic that one side of a merge has closed, and that the merged policy opens again.
#pragma once

#include "policy/dns/difference.h"
#include "policy/merge/sides.h"
#include "policy/sets/lists/lists.h"

namespace neuwerk::policy {

// A document as one node has compiled it.
struct MergeVersion {
	MergeVersion(model::Policy parsed, CompiledPolicy tables)
	    : policy(std::move(parsed)), compiled(std::move(tables)), rules(policy, compiled)
	{
	}
	MergeVersion(const MergeVersion &) = delete; // `rules` refers to `policy`.
	MergeVersion &operator=(const MergeVersion &) = delete;

	model::Policy policy;
	CompiledPolicy compiled;
	names::NameRules rules;
};

struct Reopening {
	Side closed_by;
	std::string sentence; // as in the review of a change from that side to the merged policy
};

struct MergeCheck {
	std::vector<Reopening> reopened;
	bool is_complete = true; // If it is false, more may be open.
	std::vector<std::string> failing_tests = {};
};

using LoadVersion = std::function<Result<std::unique_ptr<MergeVersion>>(std::string_view document)>;
// Fails if `load` does. `feeds` are the lists that it compiles with.
[[nodiscard]] Result<MergeCheck> check_merge(const ThreeWay<std::string_view> &documents,
					     std::string_view merged, const LoadVersion &load,
					     const sets::Lists &feeds);

} // namespace neuwerk::policy
