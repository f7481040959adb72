// Which known word was meant by one that is not known.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cli {

inline constexpr std::size_t unlike = 100;

[[nodiscard]] std::string
plain(std::string_view word); // ServiceAccount, service_account
			      // How far a typed word is from a known one: 0 the same, below `unlike` alike.
[[nodiscard]] std::size_t cost_of(std::string_view typed_word, std::string_view known_word);
// The one of `known` that differs by a typing error or continues `typed`; empty: none, or none alone.
[[nodiscard]] std::string nearest(std::string_view typed, const std::vector<std::string> &known);

} // namespace neuwerk::cli
