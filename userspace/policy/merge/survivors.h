// Decides which items of a list stay, and under which names.
#pragma once

#include "policy/merge/conflicts.h"
#include "policy/merge/pairing.h"
#include "policy/merge/references.h"

namespace neuwerk::policy::merging {

struct List {
	Kind kind;
	std::string label;       // "rules of group office"
	std::string prefix = {}; // of the labels of rules: "office/"
};

struct Survivor {
	// If one side's version stays as a whole, all three versions are that one.
	Item item;
	std::string label; // "rule office/web"
	std::string name;  // in the merged document
	// The names by which each version refers to it. They are empty where a version lacks it.
	ThreeWay<std::string> own_names = {};
};

struct Survivors {
	std::vector<Survivor> items;
	ThreeWay<std::vector<std::string>> deleted_names;
	// Deleted items whose successor may be the same item under another name, with the rank of that
	// successor.
	std::vector<Ranks> predecessors;
};

// References to a deleted item get this name, so that they cannot reach another item that has taken its name.
[[nodiscard]] std::string as_deleted(const std::string &name);

// The deletion of an item is a conflict if `referenced` has its as_deleted() name.
[[nodiscard]] Survivors survivors_of(const ThreeWay<Node> &versions, const List &list,
				     const std::set<std::string> &referenced, Conflicts &conflicts);

} // namespace neuwerk::policy::merging
