// Finds the nodes of a YAML text by paths such as "groups[2].rules", and inserts list items into the text.
#pragma once

#include "base/yaml/parser.h"

#include <functional>
#include <vector>

namespace neuwerk::yaml {

struct PathNode {
	std::string_view path; // empty for the root; valid during the call
	Event::Type type;
	Mark key; // of its key in a mapping, else the same as `start`
	Mark start;
	Mark end; // A collection ends at its bracket, or at the token that follows it.
	Mark first_child;
	std::size_t size; // items of a sequence, or bytes of a scalar
};

// Visits the nodes that have at most `depth` parents, children first. It does not follow aliases.
[[nodiscard]] Result<> visit_paths(Parser &parser, std::size_t depth,
				   const std::function<void(const PathNode &)> &visit);

struct Insertion {
	std::string owner, key; // the path of a mapping, and its key for the list, which may be missing
	std::size_t before;     // index of an item; a larger one appends
	std::vector<std::string> items; // each on one line, in flow style
};

// Keeps the comments and the layout. An owner may have up to two parents.
// Anchors and merge keys can give an insertion a wider effect than
// intended, so the caller must check the result. Fails with conflict if the list is behind an alias.
[[nodiscard]] Result<std::string> insert_items(std::string_view text,
					       const std::vector<Insertion> &insertions);

// Adds a key to a mapping, renames one, or removes one that has a plain scalar.
struct KeyEdit {
	std::string owner, key;   // An empty key removes `old_key`.
	std::string value = {};   // on one line, in flow style
	std::string old_key = {}; // If set, the key keeps its value.
};

// Keeps the comments and the layout. The caller must check the result, as above.
[[nodiscard]] Result<std::string> edit_keys(std::string_view text, const std::vector<KeyEdit> &edits);

} // namespace neuwerk::yaml
