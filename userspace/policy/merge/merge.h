// Merges two versions of a policy document that have the same base.
//
// docs/internals/policy-merge.md gives the rules.
#pragma once

#include "base/result.h"
#include "policy/merge/sides.h"
#include "policy/node/node.h"

#include <set>
#include <string>
#include <vector>

namespace neuwerk::policy {

inline constexpr std::size_t merge_conflict_limit_count = 100;

struct MergeConflict {
	std::string what;         // a sentence, which also identifies the conflict
	std::string mine, theirs; // YAML; empty if that side has deleted it
};

struct Merged {
	Node document;
	std::vector<MergeConflict> conflicts;
};

// The documents are JSON or YAML, and need not be valid policies. Theirs wins each conflict, unless
// `keep_mine` has its sentence. Fails with invalid_argument for a syntax error, and with conflict above the
// limit.
[[nodiscard]] Result<Merged> merge_documents(const ThreeWay<std::string_view> &documents,
					     const std::set<std::string> &keep_mine = {});

// Whether the text is a document with this value. The order of keys, nulls and empty lists do not count.
[[nodiscard]] bool has_value(std::string_view text, const Node &value);

} // namespace neuwerk::policy
