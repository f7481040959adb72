// Finds the entries of match.hosts that cover a name, in a time that does not depend on their number.
//
// Entries and names are in lower case and have no final dot. The root is the empty name. An index is a
// string without pointers, so the poller can read it from shared memory.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::hosts {

inline constexpr std::string_view every_name = "*";

[[nodiscard]] bool covers(std::string_view entry, std::string_view name);
[[nodiscard]] bool is_within(std::string_view name, std::string_view domain); // or equal to it
[[nodiscard]] std::string_view parent_of(std::string_view name);              // The root is its own parent.
// The labels after the last wildcard.
[[nodiscard]] std::string_view domain_of(std::string_view entry);

struct Entry {
	std::string_view text; // 1 to 255 bytes
	std::uint32_t value;
};
// The index of no entries is empty.
[[nodiscard]] std::string build_index(std::span<const Entry> entries);
// Returns the values of the covering entries, ascending and unique. It never reads outside `index`, even if
// another process overwrites that. It skips the entries that also cover `except`.
[[nodiscard]] std::vector<std::uint32_t> find(std::string_view index, std::string_view name,
					      std::optional<std::string_view> except = {});

} // namespace neuwerk::hosts
