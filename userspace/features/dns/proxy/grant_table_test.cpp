// Checks that a full table still finds all words after long churn, and keeps its unused slots.
#include "features/dns/proxy/grant_table.h"

#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::names::test {

TEST_CASE("erased slots do not pile up")
{
	World world;
	GrantTable table(std::span(world.table).last(NW_GRANT_SLOTS), 0);
	constexpr std::uint32_t first = 0x01000000, count = GrantTable::word_limit_count;
	const auto word = [](std::uint32_t i) { return nw_grant_word(first + i, 0, NW_GRANT_SET_LOOSE); };
	std::size_t refused = 0, wrong = 0;
	for (std::uint32_t i = 0; i < 4 * count; i++) {
		if (i >= count)
			table.remove(word(i - count));
		refused += !table.add(word(i));
	}
	CHECK(refused == 0);
	CHECK_FALSE(table.add(word(0)));
	for (std::uint32_t i = 0; i < 4 * count; i++)
		wrong += world.is_granted(ipv4(first + i)) != (i >= 3 * count);
	CHECK(wrong == 0);
	CHECK(std::ranges::count(world.table, NW_GRANT_ERASED) < NW_GRANT_SLOTS / 6);
}

} // namespace neuwerk::names::test
