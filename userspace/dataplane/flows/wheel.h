// A hashed timing wheel over line indices: which lines are due for a look. Bounded, no allocation after
// start.
//
// One entry per line; the same entry serves a live line's next check and a dead line's reclamation. An entry
// may fire early (a due time beyond the horizon is cut to it), never before its due time otherwise.
//
// An entry is one byte that names its slot. Each slot has a bitmap of the blocks that may hold its entries,
// so entries that are due together come in the order of their memory.
#pragma once

#include "dataplane/flows/zeroed_array.h"

#include <array>
#include <cstdint>
#include <optional>

namespace neuwerk::dataplane {

class Wheel {
public:
	static constexpr int slot_shift = 26;            // one slot is 2^26 ns, about 67 ms
	static constexpr std::uint32_t slot_count = 255; // horizon: about 17 s
	static constexpr std::uint64_t horizon_ns = std::uint64_t{slot_count - 1} << slot_shift;

	// For entries 0 to entry_count - 1; none is scheduled. Memory is touched only where entries are used.
	Wheel(std::uint32_t entry_count, std::uint64_t now_ns, std::uint32_t most_count = 0);
	[[nodiscard]] bool grow(std::uint32_t entry_count); // up to most_count; false: no memory

	// Replaces an earlier due time of the entry.
	void schedule(std::uint32_t entry, std::uint64_t due_ns);
	void cancel(std::uint32_t entry);
	void move(std::uint32_t from, std::uint32_t to); // `to` is due when `from` was
	void prefetch(std::uint32_t entry) const
	{
		__builtin_prefetch(&marks_[entry], 1);
	}

	// Takes one entry that is due off the wheel.
	[[nodiscard]] std::optional<std::uint32_t> take(std::uint64_t now_ns);

	// When take() can next succeed, at the earliest; empty: nothing is scheduled.
	[[nodiscard]] std::optional<std::uint64_t> next_due_ns() const;

private:
	using Mark = std::uint8_t; // 0: not scheduled; otherwise the slot, from 1
	static constexpr std::uint32_t block_entries = 256, word_entries = 64 * block_entries;
	using BlockBits = std::array<std::uint64_t, slot_count + 1>; // of 64 blocks, by mark

	[[nodiscard]] static Mark mark_of(std::uint64_t slot)
	{
		return static_cast<Mark>(1 + slot % slot_count);
	}
	[[nodiscard]] static std::size_t words_for(std::uint32_t entry_count)
	{
		return entry_count / word_entries + 1;
	}
	void set(std::uint32_t entry, Mark mark);
	[[nodiscard]] std::uint32_t find(Mark mark);

	std::size_t word_count_, next_word_ = 0;
	ZeroedArray<Mark> marks_;
	ZeroedArray<BlockBits> blocks_;
	std::array<std::uint32_t, slot_count + 1> counts_{}; // by mark
	std::uint64_t slot_; // the slot that take() looks at; everything before it is empty
};

} // namespace neuwerk::dataplane
