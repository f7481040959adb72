// Writes planned rules and their tests into a policy document, and verifies the result.
#pragma once

#include "features/suggest/plan.h"

namespace neuwerk::suggest {

inline constexpr std::size_t tests_per_rule_count = 8;

struct Proposal {
	std::string document;           // YAML
	std::vector<std::string> rules; // the YAML of each planned rule
	std::vector<std::size_t> lines; // where `document` has them, from 1
	std::vector<std::string> tests;
	std::set<std::string> notes;
	std::set<std::size_t> ineffective; // planned rules that do not allow all of their connections
};

// Parses and compiles a document as a write would.
using Load = std::function<Result<Evaluator>(const std::string &document)>;

// `source` is the YAML of `current`. Fails with conflict if the rules cannot be added without another change.
// Rules that would have no effect move to the skipped findings of the plan.
[[nodiscard]] Result<Proposal> write_proposal(const std::string &source, const Evaluator &current, Plan &plan,
					      const Load &load);

// Returns a document as YAML without comments, anchors and merge keys.
[[nodiscard]] Result<std::string> expanded_yaml(const std::string &document, model::Action default_policy);

} // namespace neuwerk::suggest
