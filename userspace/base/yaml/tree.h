// Reads a small YAML file into a tree of untyped scalars, for config.yaml and the contexts of neuwerkctl.
#pragma once

#include "base/result.h"

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::yaml {

inline constexpr std::size_t file_limit_bytes = 2u << 20;
inline constexpr std::size_t tree_depth_limit_count = 128;      // with aliases expanded
inline constexpr std::size_t tree_value_limit_count = 1u << 20; // with aliases expanded

struct Value;
using ValuePointer = std::shared_ptr<const Value>; // an alias shares the value of its anchor

// Tags are ignored. Duplicate keys are kept, and << is a key like any other.
struct Value {
	enum class Kind { null, scalar, sequence, mapping };

	Kind kind = Kind::null;
	int line = 0; // from 1
	std::string scalar = {};
	std::vector<ValuePointer> keys = {};  // of a mapping, one per item
	std::vector<ValuePointer> items = {}; // of a sequence, or the values of a mapping
};

// The value of the first key with this name; nullptr if there is none.
[[nodiscard]] const Value *find(const Value &mapping, std::string_view key);

struct Tree {
	ValuePointer root;               // a null value if the text has no document
	bool has_more_documents = false; // they are not read
};

// Fails with invalid_argument if a file of this size is too large for read_tree().
[[nodiscard]] Result<> check_file_size(std::size_t bytes);

// `text` is UTF-8 as utf8_of() returns it. Fails with invalid_argument: "line 3, column 14: what is wrong".
[[nodiscard]] Result<Tree> read_tree(std::string_view text);

} // namespace neuwerk::yaml
