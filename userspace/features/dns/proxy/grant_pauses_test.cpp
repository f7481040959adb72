// Tests that queries are answered while all grants are swept, saved or copied.
#include "features/dns/proxy/grant_index.h"

#include "features/dns/proxy/refresher.h"
#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

#include <thread>

namespace neuwerk::names::test {

namespace {

constexpr std::uint32_t paused_host_count = 8 * HostTable::hosts_per_pause;

struct PausedIndex {
	PausedIndex()
	{
		for (std::uint32_t number = 0; number < paused_host_count; number++)
			add(number, 1100);
	}
	static Address address_of(std::uint32_t number)
	{
		return ipv4(0xc6120000 + number);
	}
	void add(std::uint32_t number, std::int64_t until_s)
	{
		REQUIRE(index.adopt(
			{"apps", text(number, ".example"), address_of(number), 1000, 1000, until_s}, 1000));
	}
	[[nodiscard]] std::set<Address> granted(const Pause &pause = {}) const
	{
		std::set<Address> found;
		index.for_each([&](const Grant &grant) { CHECK(found.insert(grant.address).second); }, {}, {},
			       pause);
		return found;
	}

	World world;
	Grants::Options options{.clock = world, .table = {}};
	Refresher refresher{0, options.idle_s};
	GrantIndex index{world.grants.policy(), options, refresher};
};

} // namespace

TEST_CASE_FIXTURE(PausedIndex,
		  "a sweep keeps the grants in use, and those that are added or extended in its pauses")
{
	std::uint32_t next = paused_host_count;
	std::set<Address> expected{address_of(0), address_of(1)};
	const auto answer_queries = [&] {
		add(1, 2000);
		for (int count = 0; count < 200; count++, next++) { // The table grows, and moves its entries.
			add(next, 2000);
			expected.insert(address_of(next));
		}
	};
	CHECK(index.sweep({{address_of(0), app}}, {}, 1200, answer_queries).empty());
	CHECK(next >= 2 * paused_host_count);
	CHECK(granted() == expected);
}

TEST_CASE_FIXTURE(PausedIndex, "a scan skips the hosts that are dropped in its pauses")
{
	int pause_count = 0;
	const auto drop_all = [&] {
		if (++pause_count == 2)
			CHECK(index.sweep({}, {}, 1200, {}).empty());
	};
	CHECK(granted(drop_all).size() == HostTable::hosts_per_pause);
	CHECK(granted().empty());
}

TEST_CASE_FIXTURE(PausedIndex, "the next index gets the grants that are added in the pauses of a handover")
{
	std::uint32_t next = paused_host_count;
	GrantIndex successor(world.grants.policy(), options, refresher);
	successor.take_over(index.begin_handover([&] { add(next++, 2000); }));
	successor.take_over(index.end_handover());
	CHECK(next > paused_host_count);
	CHECK(successor.table().size() == next);
}

TEST_CASE("a thread that waits gets the mutex when the holder yields")
{
	YieldingMutex mutex;
	std::unique_lock lock(mutex);
	mutex.yield(); // No thread waits yet.
	bool has_entered = false;
	const std::jthread other([&] {
		const std::lock_guard own(mutex);
		has_entered = true;
	});
	while (!has_entered)
		mutex.yield();
	CHECK(lock.owns_lock());
}

} // namespace neuwerk::names::test
