// Writes one bank of the map `grants` (abi/grant.h), while XDP and the poller read it.
#pragma once

#include "abi/grant.h"

#include <cstdint>
#include <optional>
#include <span>
#include <unordered_map>

namespace neuwerk::names {

class GrantTable {
public:
	static constexpr std::size_t word_limit_count = NW_GRANT_SLOTS / 2;

	// Empties `slots`, which no packet reads yet.
	GrantTable(std::span<__u64> slots, std::uint64_t seed);

	// A word stays until it is removed as often as it was added. False: the table is full.
	[[nodiscard]] bool add(std::uint64_t word);
	void remove(std::uint64_t word);
	[[nodiscard]] std::optional<std::uint32_t> slot_of(std::uint64_t word) const;

	[[nodiscard]] bool has_slots() const
	{
		return !slots_.empty();
	}
	[[nodiscard]] std::size_t size() const
	{
		return size_;
	}

private:
	void clear_erased(std::uint32_t around);
	[[nodiscard]] std::uint64_t at(std::uint32_t index) const;
	void set(std::uint32_t index, std::uint64_t word);

	std::span<__u64> slots_;
	std::uint64_t seed_;
	std::size_t size_ = 0;
	std::unordered_map<std::uint64_t, std::uint32_t> repeats_; // of the words that were added again
};

} // namespace neuwerk::names
