// Computes the edit distance between two words.
#pragma once

#include <cstddef>
#include <string_view>

namespace neuwerk {

// Letters that are wrong, missing, too many or swapped with their neighbour (optimal string alignment).
[[nodiscard]] std::size_t typing_errors(std::string_view typed, std::string_view meant);

} // namespace neuwerk
