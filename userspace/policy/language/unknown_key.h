// Writes the error message for unknown keys of a document.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

inline constexpr std::size_t unknown_keys_shown_count = 5;

inline constexpr std::string_view note_prefix = "x-"; // of keys that are free for notes and anchors

// Returns "unknown key: did you mean proto?; also unknown: …". `unknown` holds the first of `count` keys. The
// path of the error names the first one.
[[nodiscard]] std::string words_of_unknown_keys(const std::vector<std::string_view> &unknown,
						std::size_t count,
						const std::vector<std::string_view> &known);

} // namespace neuwerk::policy
