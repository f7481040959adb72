// Rewrites YAML and JSON syntax errors for the author of the document, without the parsers' grammar terms.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace neuwerk {

// Quotes and shortens text for a message, without control characters. It is a function object, because
// argument-dependent lookup would prefer std::quoted to a function.
inline constexpr struct Quoted {
	[[nodiscard]] std::string operator()(std::string_view value) const;
} quoted;

enum class Excerpt { shown, secret }; // whether the message may hold a part of the document

// "line 3, column 2: a tab indents '- id: a': YAML takes blanks only". Line and column from 1, as the parser
// saw them; `message` is what it said.
[[nodiscard]] std::string yaml_fault(std::string_view document, std::size_t line, std::size_t column,
				     std::string_view message);

// "line 7, column 6: the comma before this ']' is one too many (line 6, column 80)".
[[nodiscard]] std::string json_fault(std::string_view document, std::size_t offset, std::string_view message,
				     Excerpt excerpt = Excerpt::shown);

} // namespace neuwerk
