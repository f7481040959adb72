// Finds the known word that is closest to an unknown one.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cli {

inline constexpr std::size_t unlike = 100;

// Normalises spellings such as ServiceAccount and service_account.
[[nodiscard]] std::string plain(std::string_view word);
// Returns the distance between two words: 0 if they are equal, and below `unlike` if they are similar.
[[nodiscard]] std::size_t cost_of(std::string_view typed_word, std::string_view known_word);
// Returns the word of `known` that differs by a typo or starts with `typed`, or "" unless exactly one is
// closest.
[[nodiscard]] std::string nearest(std::string_view typed, const std::vector<std::string> &known);

} // namespace neuwerk::cli
