// Implements linear probing in which no word moves, so that a reader never misses a word that stays.
#include "features/dns/proxy/grant_table.h"

#include "path/grant.h"

#include <algorithm>

namespace neuwerk::names {

GrantTable::GrantTable(std::span<__u64> slots, std::uint64_t seed) : slots_(slots), seed_(seed)
{
	std::ranges::fill(slots, NW_GRANT_UNUSED);
}

std::optional<std::uint32_t> GrantTable::slot_of(std::uint64_t word) const
{
	const std::uint32_t home = nw_grant_home(word, seed_);
	for (std::uint32_t i = 0; i < NW_GRANT_PROBE_SLOTS && at(home + i) != NW_GRANT_UNUSED; i++)
		if (at(home + i) == word)
			return (home + i) % NW_GRANT_SLOTS;
	return std::nullopt;
}

bool GrantTable::add(std::uint64_t word)
{
	if (slot_of(word)) {
		repeats_[word]++;
		return true;
	}
	const std::uint32_t home = nw_grant_home(word, seed_);
	for (std::uint32_t i = 0; i < NW_GRANT_PROBE_SLOTS && size_ < word_limit_count; i++)
		if (at(home + i) <= NW_GRANT_ERASED) {
			set(home + i, word);
			size_++;
			return true;
		}
	return false;
}

void GrantTable::remove(std::uint64_t word)
{
	if (const auto repeat = repeats_.find(word); repeat != repeats_.end()) {
		if (--repeat->second == 0)
			repeats_.erase(repeat);
	} else if (const auto slot = slot_of(word)) {
		set(*slot, NW_GRANT_ERASED);
		size_--;
		clear_erased(nw_grant_home(word, seed_));
	}
}

// Marks an erased slot as unused if no probe for a later word passes it. This keeps lookups from getting
// longer over time.
void GrantTable::clear_erased(std::uint32_t around)
{
	std::uint32_t length = 0;
	while (length < 2 * NW_GRANT_PROBE_SLOTS && at(around + length) != NW_GRANT_UNUSED)
		length++;
	// The number of earlier slots that probes pass. If the run continues, probes may pass all of them.
	std::uint32_t passed = at(around + length) == NW_GRANT_UNUSED ? 0 : NW_GRANT_PROBE_SLOTS;
	while (length-- > 0) {
		const std::uint32_t index = around + length;
		const std::uint64_t word = at(index);
		if (word == NW_GRANT_ERASED && passed == 0)
			set(index, NW_GRANT_UNUSED);
		passed -= passed > 0;
		if (word != NW_GRANT_ERASED)
			passed = std::max(passed, (index - nw_grant_home(word, seed_)) % NW_GRANT_SLOTS);
	}
}

std::uint64_t GrantTable::at(std::uint32_t index) const
{
	return slots_[index % NW_GRANT_SLOTS];
}

void GrantTable::set(std::uint32_t index, std::uint64_t word)
{
	nw_publish(&slots_[index % NW_GRANT_SLOTS], word);
}

} // namespace neuwerk::names
