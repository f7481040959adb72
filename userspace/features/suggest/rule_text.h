// Renders planned rules and their tests as YAML, one line for each.
#pragma once

#include "features/suggest/plan.h"
#include "base/yaml/paths.h"

namespace neuwerk::suggest {

[[nodiscard]] std::string rule_yaml(const model::Policy &policy, const NewRule &rule);
// `decider` is "group/rule".
[[nodiscard]] std::string test_yaml(const Connection &connection, const std::string &decider);
// Returns the changes that add the rules, and the groups that they need, to the document of `policy`.
[[nodiscard]] std::vector<yaml::Insertion> insertions_of(const Evaluator &current,
							 const std::vector<NewRule> &rules);

} // namespace neuwerk::suggest
