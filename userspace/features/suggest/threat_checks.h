// Keeps a new allow rule behind every denial of a threat feed, so that it yields to later entries too.
#pragma once

#include "features/suggest/plan.h"

namespace neuwerk::suggest {

[[nodiscard]] bool is_threat(const Evaluator &current, const Connection &connection);

// Returns the settings and deny rules that a client's new group takes from the group after it.
[[nodiscard]] model::SourceGroup inherited_by(const Evaluator &current, const Place &place);

// Names a denial of threats that a rule at this place would precede, or returns an empty text.
[[nodiscard]] std::string bypassed_threat_check(const Evaluator &current, const Place &place);

} // namespace neuwerk::suggest
