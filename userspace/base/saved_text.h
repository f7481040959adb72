// Decodes text files as editors save them: with a byte-order mark, as UTF-16, or with lookalike spaces.
#pragma once

#include "base/result.h"

#include <cstddef>
#include <string>
#include <string_view>

namespace neuwerk {

// Converts the text to UTF-8 without a byte-order mark, with lines that end in \n. The result is a view of
// `bytes`, or of `converted`, which must outlive it. UTF-16 and UTF-32 are detected by their mark or their
// zero bytes. Fails with invalid_argument and the position of an invalid byte, as in a legacy code page or a
// binary file.
[[nodiscard]] Result<std::string_view> utf8_of(std::string_view bytes, std::string &converted);

// Returns whether the first character, in any encoding, starts an object or a JSON-style comment (which is
// invalid JSON). Any other text is YAML.
[[nodiscard]] bool looks_like_json(std::string_view bytes);

// "line 3, column 14" of a byte offset; columns count bytes from 1.
[[nodiscard]] std::string place_of(std::string_view text, std::size_t offset);

// Describes a character in this line (from 1) that only looks like a space or a quote, such as "a no-break
// space (U+00A0) in column 5: type a blank instead". Returns "" if there is none.
[[nodiscard]] std::string lookalike_in(std::string_view text, std::size_t line);

} // namespace neuwerk
