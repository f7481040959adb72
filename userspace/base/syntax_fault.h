// Where a YAML or JSON document stops being one, in words of whoever typed it: the parsers speak of their
// grammar.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace neuwerk {

// Text for a message: quoted, shortened, without control characters.
// An object: beside a function, a std::string would find std::quoted, and prefer it.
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
