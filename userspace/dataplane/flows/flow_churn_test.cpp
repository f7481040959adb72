// Tests a flow table that stays nearly full while flows begin and end.
#include "dataplane/flows/flow_table.h"

#include "abi/flow_load.h"
#include "dataplane/flows/test_world.h"
#include "path/flow.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <numeric>
#include <random>

using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

namespace {

nw_flow_line numbered_entry(std::uint32_t number)
{
	return {.protocol = NW_PROTOCOL_UDP,
		.inside = nw_mapped_ipv4(NW_BE32(client)),
		.remote = nw_mapped_ipv4(number),
		.external = NW_NOT_TRANSLATED};
}

// Replaces random entries of a table that is `percent` full. Returns the percentage of unused slots.
double unused_after_churn(std::uint32_t size, std::uint64_t percent, std::uint32_t replacement_count)
{
	constexpr std::uint64_t death_ns = 1'000 * tick_ns, now_ns = death_ns + 3 * tick_ns;
	World world(size);
	FlowTable table(world.lines, *world.config, 1);
	const auto find = [&](std::uint32_t number) {
		const nw_flow_line entry = numbered_entry(number);
		return table.find(nw_outbound_tuple(&entry));
	};
	const auto insert = [&](std::uint32_t number) {
		return table.publish(numbered_entry(number), now_ns).has_value();
	};
	std::vector<std::uint32_t> live(size * percent / 100);
	std::iota(live.begin(), live.end(), 0);
	REQUIRE(std::ranges::all_of(live, insert));
	std::mt19937 random(size);
	for (std::uint32_t next = size; next < size + replacement_count; next++) {
		std::uint32_t &number = live[random() % live.size()];
		const auto found = find(number);
		REQUIRE(found);
		table.bury(found->index, death_ns);
		table.reclaim(found->index, now_ns);
		number = next;
		REQUIRE(insert(number));
	}
	CHECK(std::ranges::all_of(live, [&](std::uint32_t number) { return find(number).has_value(); }));
	return 100.0 * static_cast<double>(std::ranges::count(world.lines, 0U, &nw_flow_line::sequence)) /
	       size;
}

} // namespace

TEST_CASE("deleted entries do not fill a table in which flows keep beginning and ending")
{
	CHECK(unused_after_churn(4096, 50, 200'000) > 20);
}

TEST_CASE("a large table takes and finds every entry until it is full")
{
	const std::uint32_t replacement_count = secure_getenv("NW_SOAK") ? 5'000'000 : 10'000;
	CHECK(unused_after_churn(NW_LARGE_TABLE_ENTRIES, NW_LARGE_TABLE_FULL_PERCENT, replacement_count) > 3);
}
