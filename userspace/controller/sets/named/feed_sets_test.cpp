// Tests how the lists of feeds become address sets and name sets, and how they are cached.
#include "base/address.h"
#include "base/temporary_directory.h"
#include "controller/sets/named/list_cache.h"
#include "controller/sets/named/test_tables.h"
#include "policy/sets/lists/test_lists.h"

#include <doctest/doctest.h>

#include <fstream>

namespace neuwerk::sets {

namespace {

struct FeedTables : TestTables {
	void put(const std::vector<std::string> &lines, std::int64_t now_s = 0)
	{
		REQUIRE(feeds.update({{"list", list_of(lines)}}, now_s));
	}
	[[nodiscard]] bool has_address(const char *address) const
	{
		return std::ranges::any_of(file.tables().sets_of(parse_address(address).value()).sets,
					   std::identity());
	}
	[[nodiscard]] bool has_name(std::string_view name) const
	{
		return !file.tables().sets_of(name).empty();
	}
};

} // namespace

TEST_CASE_FIXTURE(FeedTables, "an entry expires at its time, and returns if the clock goes back")
{
	const std::vector<std::string> lines{"192.0.2.1/32\te100", "a.example\te200", "192.0.2.2/32"};
	put(lines, 99);
	CHECK(has_address("192.0.2.1"));
	put(lines, 100);
	CHECK_FALSE(has_address("192.0.2.1"));
	CHECK(has_name("a.example"));
	put(lines, 200);
	CHECK_FALSE(has_name("a.example"));
	CHECK(has_address("192.0.2.2"));
	put(lines, 50);
	CHECK(has_address("192.0.2.1"));
	CHECK(has_name("a.example"));
}

TEST_CASE_FIXTURE(FeedTables, "an address that both versions cover is never missing")
{
	put({"2001:db8::/48"});
	bool was_covered = false;
	on_bindings = [&] { was_covered = has_address("2001:db8::1") && has_address("2001:db8:0:1::1"); };
	put({"2001:db8::/64"});
	CHECK(was_covered);
	CHECK(has_address("2001:db8::1"));
	CHECK_FALSE(has_address("2001:db8:0:1::1"));
}

TEST_CASE_FIXTURE(FeedTables, "the most specific name decides")
{
	put({".bad.example", ".ok.bad.example\tx", "evil.ok.bad.example", "*.below.example"});
	for (const char *name : {"bad.example", "a.b.bad.example", "evil.ok.bad.example", "a.below.example"})
		CHECK_MESSAGE(has_name(name), name);
	for (const char *name :
	     {"ok.bad.example", "a.evil.ok.bad.example", "below.example", "notbad.example", "example", ""})
		CHECK_MESSAGE(!has_name(name), name);
}

TEST_CASE_FIXTURE(FeedTables, "names stay exact while the table grows and reuses its slots")
{
	constexpr int window_count = 3000, step_count = 700;
	put({"first.example"});
	for (int start = 0; start < 20 * step_count; start += step_count) {
		std::vector<std::string> lines;
		for (int number = start; number < start + window_count; number++)
			lines.push_back(text('h', number, ".example"));
		put(lines);
		REQUIRE(file.name_count() == window_count);
		for (int number = start - step_count; number < start + window_count + step_count; number += 7)
			REQUIRE(has_name(text('h', number, ".example")) ==
				(number >= start && number < start + window_count));
	}
}

TEST_CASE_FIXTURE(FeedTables, "the set of a deleted feed is empty at once, and its id is freed later")
{
	put({"192.0.2.1/32", "a.example"});
	REQUIRE(feeds.update({}, 0));
	CHECK_FALSE(has_address("192.0.2.1"));
	CHECK_FALSE(has_name("a.example"));
	feeds.erase_unused();
	CHECK(store.find("feed:list"));
	clock.advance(SetWriter::unused_timeout);
	feeds.erase_unused();
	CHECK_FALSE(store.find("feed:list"));
}

TEST_CASE("the cache returns what was saved last, and replaces a damaged file")
{
	const TemporaryDirectory directory;
	CachedLists saved{
		{Lists{{"one", list_of({"a.example", "b.example"}, "{}")}, {"gone", list_of({"c.example"})}},
		 Lists{{"shop/east", list_of({})}}},
		7};
	{
		ListCache cache(directory.path());
		REQUIRE(cache.save(saved));
		saved.of(ListKind::feed) = {{"one", list_of({"b.example", "d.example"}, "{}")}};
		REQUIRE(cache.save(saved));
	}
	const CachedLists loaded = ListCache(directory.path()).load().value();
	CHECK(loaded.saved_s == 7);
	for (const ListKind kind : list_kinds)
		CHECK(digest_of(loaded.of(kind)) == digest_of(saved.of(kind)));
	std::ofstream(directory / "sets.db") << std::string(4096, 'x');
	ListCache damaged(directory.path());
	CHECK_FALSE(damaged.load());
	CHECK(damaged.save(saved));
}

} // namespace neuwerk::sets
