// The only writer of one half of the map `grants` (abi/grant.h), which XDP and the poller read meanwhile.
#pragma once

#include "abi/grant.h"

#include <cstdint>
#include <span>
#include <unordered_map>

namespace neuwerk::names {

class GrantTable {
public:
	static constexpr std::size_t word_limit_count = NW_GRANT_SLOTS / 2;

	// Empties `slots`, which nobody reads yet. Without slots it takes every word.
	GrantTable(std::span<__u64> slots, std::uint64_t seed);

	// The word of an address, which stays until its last name has gone, and that of the name. False:
	// there is no room, and nothing has changed.
	[[nodiscard]] bool add(std::uint64_t word, std::uint64_t name_hash);
	void remove(std::uint64_t word, std::uint64_t name_hash);

	[[nodiscard]] std::size_t size() const
	{
		return size_;
	}

private:
	[[nodiscard]] bool insert(std::uint64_t word);
	void erase(std::uint64_t word);
	void clear_erased(std::uint32_t around);
	[[nodiscard]] std::uint64_t at(std::uint32_t index) const;
	void set(std::uint32_t index, std::uint64_t word);

	std::span<__u64> slots_;
	std::uint64_t seed_;
	std::size_t size_ = 0;
	std::unordered_map<std::uint64_t, std::uint32_t> name_counts_;
};

} // namespace neuwerk::names
