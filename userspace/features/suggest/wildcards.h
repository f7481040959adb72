// Offers a wildcard for a rule that lists many names of one parent domain.
#pragma once

#include "features/suggest/plan.h"

namespace neuwerk::suggest {

// Adds a note for each, or with Options::uses_wildcards replaces the names.
void offer_wildcards(const Evaluator &current, const Options &options, Plan &plan);

} // namespace neuwerk::suggest
