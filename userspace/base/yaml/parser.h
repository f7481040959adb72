// Reads YAML as a stream of events, so that the caller can enforce its limits before the rest is read.
//
// The parser looks ahead by at most 1024 characters or one scalar. Its cost per token grows with the depth of
// nesting, so every caller must stop at a depth limit.
#pragma once

#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace neuwerk::yaml {

// Distinct anchor names in one document. The caller that stores the anchors enforces it.
inline constexpr std::size_t anchor_limit_count = 250'000;

// Keys, values and aliases as they are written. libyaml reads about four million of them in a second.
inline constexpr std::size_t written_node_limit_count = 4'000'000; // the parser fails beyond it
// Nodes cost time in proportion to their depth. No key of a policy or a configuration lies deeper than this.
inline constexpr std::size_t shallow_depth_count = 12;
inline constexpr std::size_t deep_node_limit_count = 100'000; // the parser fails beyond it

// Both count from 0. Only Parser::place() turns the column into one of the original text.
struct Mark {
	std::uint32_t line = 0;
	std::uint32_t column = 0;
};

// The views are valid until the next event is read.
struct Event {
	enum class Type { document, scalar, alias, sequence, mapping, collection_end, stream_end };

	Type type = Type::stream_end;
	Mark mark = {};
	std::string_view anchor = {}; // the name that the node defines, or that the alias refers to
	std::string_view tag = {};
	std::string_view value = {}; // of a scalar
	bool is_plain = false;       // a scalar without quotes, block indicator or tag
};

class Parser {
public:
	// `text` is UTF-8 as utf8_of() returns it, and must outlive the parser.
	explicit Parser(std::string_view text);
	~Parser();
	Parser(const Parser &) = delete;
	Parser &operator=(const Parser &) = delete;

	// Fails with invalid_argument: "line 3, column 14: what is wrong". Do not call it after a failure.
	[[nodiscard]] Result<Event> next();

	// "line 3, column 14". Columns count bytes from 1.
	[[nodiscard]] std::string place(Mark mark) const;
	[[nodiscard]] std::size_t column(Mark mark) const; // as in place()

private:
	class State;
	std::unique_ptr<State> state_;
};

// Whether a plain scalar with this text is null in the core schema.
[[nodiscard]] bool is_null(std::string_view plain);

} // namespace neuwerk::yaml
