// Finds the rules that decide nothing, from what the compiler kept.
#include "policy/compile.h"

#include "base/text.h"
#include "policy/document/document.h"

#include <set>

namespace neuwerk::policy {

Warning unreached_warning(std::size_t group, std::size_t rule, std::string_view id)
{
	return {text("source_groups[", group, "].rules[", rule, ']'),
		text("no packet reaches rule ", quoted(id),
		     ": its selectors contradict each other, or earlier rules or groups match all of its "
		     "packets")};
}

std::vector<Warning> unreached(const model::Policy &policy, const CompiledPolicy &compiled)
{
	std::set<model::Decider> deciding;
	for (const nw_decision &decision : decisions_in_use(compiled.classifier())) {
		deciding.insert(model::Decider::of(decision));
		if (decision.flags & NW_DECISION_AUDIT_DENY)
			deciding.insert(model::Decider::of_audit(decision));
	}
	std::vector<Warning> warnings;
	for (std::size_t g = 0; g < policy.source_groups.size(); g++) {
		const model::SourceGroup &group = policy.source_groups[g];
		for (std::size_t r = 0; r < group.rules.size(); r++) {
			const bool decides =
				deciding.contains({model::group_number_at(g), static_cast<std::uint32_t>(r)});
			// A node without internal networks cannot tell, and audit mode has its own warning.
			const model::Rule &rule = group.rules[r];
			if (is_internal(rule) &&
			    (compiled.tables().gateway->internal.empty() || rule.mode == model::Mode::audit))
				continue;
			if (decides || !selects_packets(group.rules[r].match) || uses_sets(group.rules[r]) ||
			    group.sources.prefixes.empty() || group.is_disabled)
				continue;
			warnings.push_back(unreached_warning(g, r, group.rules[r].id));
		}
	}
	return warnings;
}

} // namespace neuwerk::policy
