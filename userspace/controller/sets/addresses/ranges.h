// Defines address ranges, the form in which a set's prefixes reach the lookup table.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <vector>

namespace neuwerk::address_sets {

// An address as a number. IPv4 uses the upper 32 bits, so a prefix length means the same in both families.
struct Key {
	std::uint64_t high = 0, low = 0;

	auto operator<=>(const Key &) const = default;
};

// Sets the membership of the addresses from `first` up to the next RangeEdit.
struct RangeEdit {
	static constexpr std::int64_t keep = -1, absent = 0;

	Key first;
	std::int64_t until_ns = keep;
};

// Has a list for IPv4 and one for IPv6. Each ascends and starts at key 0.
using RangeEdits = std::array<std::vector<RangeEdit>, 2>;

} // namespace neuwerk::address_sets
