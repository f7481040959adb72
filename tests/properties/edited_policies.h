// Makes random policies whose items keep a number through renames, edits and moves.
#pragma once

#include "properties/random.h"

#include <map>
#include <string>
#include <vector>

namespace neuwerk::properties {

// A set, a group or a rule.
struct NumberedItem {
	int number = 0;
	std::string name, description = {};
	std::string effect = {}; // YAML keys
	int set = 0;             // the number of the set that a rule refers to
	std::vector<NumberedItem> rules = {};
};

struct NumberedPolicy {
	std::vector<NumberedItem> sets, groups;
	bool has_priorities = false;

	// Each item has the note `x-number`.
	[[nodiscard]] std::string yaml() const;
};

[[nodiscard]] NumberedPolicy random_numbered_policy(Random &random);
// Adds, deletes, renames, edits and moves a few items. New ones are numbered from `first_number`.
[[nodiscard]] NumberedPolicy randomly_edited(NumberedPolicy policy, Random &random, int first_number);

} // namespace neuwerk::properties
