// Linear probing in which no word moves: a reader never misses one that stays.
#include "names/grant_table.h"

#include "path/grant.h"

#include <algorithm>

namespace neuwerk::names {

GrantTable::GrantTable(std::span<__u64> slots, std::uint64_t seed) : slots_(slots), seed_(seed)
{
	std::ranges::fill(slots, NW_GRANT_UNUSED);
}

bool GrantTable::add(std::uint64_t word, std::uint64_t name_hash)
{
	if (slots_.empty())
		return true;
	const std::uint64_t named = nw_named_word(word, name_hash);
	if (!insert(named))
		return false;
	if (name_counts_[word]++ > 0 || insert(word))
		return true;
	name_counts_.erase(word);
	erase(named);
	return false;
}

void GrantTable::remove(std::uint64_t word, std::uint64_t name_hash)
{
	if (slots_.empty())
		return;
	if (const auto count = name_counts_.find(word); --count->second == 0) {
		name_counts_.erase(count);
		erase(word);
	}
	erase(nw_named_word(word, name_hash));
}

bool GrantTable::insert(std::uint64_t word)
{
	const std::uint32_t home = nw_grant_home(word, seed_);
	for (std::uint32_t i = 0; i < NW_GRANT_PROBE_SLOTS && size_ < word_limit_count; i++)
		if (at(home + i) <= NW_GRANT_ERASED) {
			set(home + i, word);
			size_++;
			return true;
		}
	return false;
}

void GrantTable::erase(std::uint64_t word)
{
	const std::uint32_t home = nw_grant_home(word, seed_);
	for (std::uint32_t i = 0; i < NW_GRANT_PROBE_SLOTS; i++)
		if (at(home + i) == word) {
			set(home + i, NW_GRANT_ERASED);
			size_--;
			return clear_erased(home);
		}
}

// An erased slot is unused again when no word lies behind it whose probe passes it. So lookups are as short
// after a month as on the first day.
void GrantTable::clear_erased(std::uint32_t around)
{
	std::uint32_t length = 0;
	while (length < 2 * NW_GRANT_PROBE_SLOTS && at(around + length) != NW_GRANT_UNUSED)
		length++;
	// Slots before this one that probes pass. Of a run that goes on, anything may.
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
