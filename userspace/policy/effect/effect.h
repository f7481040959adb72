// Finds the groups, rules, sets and restrictions of a policy that an earlier or wider one cancels.
//
// The analysis reads only the document. A feed or a Kubernetes source is a symbol with unknown content, so a
// result stays true when that content changes. It may miss an item, but it reports none that has an effect,
// unless the warning names that effect.
#pragma once

#include "policy/effect/fix.h"

namespace neuwerk::policy::effect {

// In a larger policy, only groups, sets and restrictions are analysed.
inline constexpr std::size_t analysed_rule_limit_count = 50'000;
inline constexpr std::size_t reported_limit_count = 200;

struct NodeTraits {
	std::int64_t now_s = 0;                   // Rules and entries that have expired by then are skipped.
	std::vector<std::string> nat_groups = {}; // that the configuration names
	bool has_site_resolvers = false;          // It affects only the fixes.
};

[[nodiscard]] std::vector<FixableWarning> ineffective_items(const model::Policy &policy,
							    const NodeTraits &node);

// Removes the fixes that could let traffic pass which a rule denies. A default counts as no rule.
void drop_reopening_fixes(const model::Policy &policy, FixableWarning &warning);

// Whether the text of a warning says that earlier items take all traffic of a rule or a group.
[[nodiscard]] bool says_cancelled(std::string_view what);

} // namespace neuwerk::policy::effect
