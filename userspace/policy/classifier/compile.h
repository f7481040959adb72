// Declares the diagram compiler, the forest compiler and their shared functions.
#pragma once

#include "policy/classifier/classifier.h"
#include "policy/classifier/diagram.h"

namespace neuwerk::policy {

// The result does not include the entries.
[[nodiscard]] Result<Classifier> compile_diagram(const Entries &entries, Budget budget, Work &work);
[[nodiscard]] Result<Classifier> compile_forest(const Entries &entries, Budget budget, Work &work);

// The two steps of compile_diagram. The reference means nothing where the second one fails.
[[nodiscard]] std::uint32_t add_entries(const Entries &entries, Diagram &diagram, Work &work);
[[nodiscard]] Result<Classifier> tables_of(Diagram &diagram, std::uint32_t root, const Work &work);

[[nodiscard]] nw_decision with_audit_deny(nw_decision decision, const nw_decision &denying);

// Returns the grant-dependent decisions that precede the decision of this reference.
[[nodiscard]] std::vector<nw_decision> granted_before(const Classifier &classifier, std::uint32_t ref);

// Compares two diagrams. The examples hold address numbers in the form of IPv4 addresses.
[[nodiscard]] Disagreement disagree_by_nodes(const Classifier &from, const Classifier &to,
					     std::size_t example_limit, const Outcomes &outcomes);
[[nodiscard]] std::uint32_t outcome_of(const Outcome &outcome, const nw_decision &decision);

} // namespace neuwerk::policy
