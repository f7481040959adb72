// Describes the edits of a policy document that fix a warning.
#pragma once

#include "policy/policy.h"

#include <variant>

namespace neuwerk::policy::effect {

// A path has the form of Warning::path, such as "source_groups[1].rules[0]".
struct Edit {
	enum class Kind { set, remove, move };

	Kind kind;
	std::string path;
	std::variant<std::string, std::vector<std::string>, bool> value = {}; // of `set`
	std::string before = {}; // of `move`: the item of the same list that is then evaluated next
};

struct Fix {
	std::string label;
	std::vector<Edit> edits;
	bool changes_traffic = true; // If false, no verdict changes, whatever feeds contain and at any time.
};

struct FixableWarning : Warning {
	std::vector<Fix> fixes = {};
};

[[nodiscard]] std::string group_path(std::size_t group);
[[nodiscard]] std::string rule_path(std::size_t group, std::size_t rule);
// The names are for the label.
[[nodiscard]] Fix move_before(std::string path, std::string_view name, std::string other_path,
			      std::string_view other_name);
[[nodiscard]] Fix deletion(std::string path, std::string_view what);

} // namespace neuwerk::policy::effect
