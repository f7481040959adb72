// The timing wheel as one byte for each entry.
#include "dataplane/flows/wheel.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

namespace neuwerk::dataplane {

Wheel::Wheel(std::uint32_t entry_count, std::uint64_t now_ns, std::uint32_t most_count)
    : word_count_(words_for(entry_count)),
      marks_(word_count_ * word_entries, words_for(std::max(entry_count, most_count)) * word_entries),
      blocks_(word_count_, words_for(std::max(entry_count, most_count))), slot_(now_ns >> slot_shift)
{
}

bool Wheel::grow(std::uint32_t entry_count)
{
	const std::size_t word_count = words_for(entry_count);
	if (!marks_.grow(word_count * word_entries) || !blocks_.grow(word_count))
		return false;
	word_count_ = word_count;
	return true;
}

void Wheel::set(std::uint32_t entry, Mark mark)
{
	counts_[std::exchange(marks_[entry], mark)]--; // Nothing reads the count of mark 0.
	counts_[mark]++;
	if (mark != 0)
		blocks_[entry / word_entries][mark] |= std::uint64_t{1}
						       << entry % word_entries / block_entries;
}

void Wheel::move(std::uint32_t from, std::uint32_t to)
{
	set(to, marks_[from]);
	cancel(from);
}

void Wheel::cancel(std::uint32_t entry)
{
	set(entry, 0);
}

void Wheel::schedule(std::uint32_t entry, std::uint64_t due_ns)
{
	const std::uint64_t wanted = (due_ns + (std::uint64_t{1} << slot_shift) - 1) >> slot_shift;
	set(entry, mark_of(std::clamp(wanted, slot_, slot_ + slot_count - 1)));
}

// Some entry has the mark, so the search ends within one pass over the words.
std::uint32_t Wheel::find(Mark mark)
{
	for (;; next_word_ = next_word_ + 1 < word_count_ ? next_word_ + 1 : 0)
		for (std::uint64_t &bits = blocks_[next_word_][mark]; bits != 0; bits &= bits - 1) {
			const std::size_t first = next_word_ * word_entries +
						  std::countr_zero(bits) * std::size_t{block_entries};
			if (const void *found = std::memchr(&marks_[first], mark, block_entries))
				return static_cast<std::uint32_t>(static_cast<const Mark *>(found) -
								  &marks_[0]);
		}
}

std::optional<std::uint32_t> Wheel::take(std::uint64_t now_ns)
{
	const std::uint64_t now_slot = now_ns >> slot_shift;
	if (now_slot > slot_ + slot_count)
		slot_ = now_slot - slot_count + 1; // one turn visits every slot
	for (;; slot_++) {
		if (counts_[mark_of(slot_)] != 0 && slot_ <= now_slot) {
			const std::uint32_t entry = find(mark_of(slot_));
			cancel(entry);
			return entry;
		}
		if (slot_ >= now_slot)
			return {};
	}
}

std::optional<std::uint64_t> Wheel::next_due_ns() const
{
	for (std::uint64_t slot = slot_; slot < slot_ + slot_count; slot++)
		if (counts_[mark_of(slot)] != 0)
			return slot << slot_shift;
	return {};
}

} // namespace neuwerk::dataplane
