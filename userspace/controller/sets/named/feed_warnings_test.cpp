// Tests which denies are named when a feed is empty or held.
#include "controller/sets/named/feed_warnings.h"

#include "base/text.h"
#include "controller/sets/named/test_tables.h"
#include "policy/policy.h"
#include "policy/sets/lists/test_lists.h"

#include <doctest/doctest.h>

namespace neuwerk::sets {

namespace {

constexpr const char *deny_by_feed =
	"sources: {cidrs: [10.0.0.0/8]}, rules: [{id: r, action: deny, match: {dst_sets: [s]}}]";

struct WarningTables : TestTables {
	void put(const std::string &line)
	{
		REQUIRE(feeds.update({{"list", list_of({line}, FeedHead{.version = 1}.json())}}, 100));
	}
	// Returns the first warning about a policy with one group.
	[[nodiscard]] std::string warning(std::string_view group, std::string_view mode = "enforce",
					  std::string_view rest = "") const
	{
		const auto written = policy::parse(
			text("sets: [{id: s, feeds: [list]}]\nsource_groups: [{id: g, mode: ", mode, ", ",
			     group, "}]\n", rest),
			policy::Syntax::yaml);
		REQUIRE_MESSAGE(written, written.error().what);
		const std::vector<std::string> all = feed_warnings(*written, *feeds.enforced(), records);
		return all.empty() ? "" : all.front();
	}

	FeedRecords records;
};

} // namespace

TEST_CASE_FIXTURE(WarningTables, "a deny is named if its feed has no entry that a rule can match")
{
	SUBCASE("it was never read") {}
	SUBCASE("its entries have expired")
	{
		put("192.0.2.1/32\te50");
	}
	SUBCASE("it has only the hosts of URLs")
	{
		put("a.example\ta");
	}
	CHECK(warning(deny_by_feed) ==
	      "a deny depends on feed 'list' (rule 'g/r'), which has no entry that a "
	      "rule can match: see `neuwerkctl feed show list`");
}

TEST_CASE_FIXTURE(WarningTables, "each kind of deny is named while a version is held, and no allow is")
{
	put("192.0.2.1/32");
	CHECK(warning(deny_by_feed).empty());
	records["list"] = {.is_held = true, .is_threat = true};
	CHECK(warning(deny_by_feed)
		      .ends_with("out of date: a version awaits `neuwerkctl feed approve list`"));
	const auto names = [](const std::string &message, const char *part) {
		return message.contains(part);
	};
	CHECK(names(warning("sources: {sets: [s]}, default_action: deny"), "the sources of group 'g'"));
	CHECK(names(warning("sources: {cidrs: [10.0.0.0/8]}, threat_action: deny"),
		    "threat_action of group 'g'"));
	CHECK(names(warning("sources: {sets: [s]}", "enforce",
			    "inbound: [{id: in, action: deny, from_sets: [s]}]"),
		    "(rule 'inbound/in')"));
	CHECK(warning("sources: {sets: [s]}, rules: [{id: r, action: allow, match: {dst_sets: [s]}}]")
		      .empty());
	CHECK(warning(deny_by_feed, "audit").empty());
	CHECK(warning(text("enabled: false, ", deny_by_feed)).empty());
}

} // namespace neuwerk::sets
