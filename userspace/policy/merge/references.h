// Lists and renames the places where a document names a set, a group or a rule.
#pragma once

#include "policy/merge/values.h"

#include <set>
#include <unordered_map>

namespace neuwerk::policy::merging {

// Maps the names that one version uses to those of the merged document.
class Renames {
public:
	// A name that several items have stays, unless all of them get the same new one.
	void add(const std::string &name, const std::string &merged_name);
	// `reference` is Value::set_ids, group_ids or rule_name.
	[[nodiscard]] Node applied_to(const Node &document, Value reference) const;

private:
	std::unordered_map<std::string, std::string> merged_names_;
	bool has_changes_ = false;
};

[[nodiscard]] std::set<std::string> referenced_names(const Node &document, Value reference);

} // namespace neuwerk::policy::merging
