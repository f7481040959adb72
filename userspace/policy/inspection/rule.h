// Holds one rule as the evaluator needs it.
#pragma once

#include "policy/inspection/inspection.h"
#include "policy/inspection/matchers.h"

namespace neuwerk::inspection {

struct Rules::Rule {
	std::string id;
	bool denies, is_audited;
	std::optional<Matchers> matchers; // absent without match.tls
	TrustAnchors anchors;
};

} // namespace neuwerk::inspection
