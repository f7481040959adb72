// Tests which member of a leaderless cluster downloads a feed.
#include "features/feeds/scheduler.h"

#include <doctest/doctest.h>

#include <set>

namespace neuwerk::feeds {

TEST_CASE("a member keeps its feed while downloads succeed, and others get a turn after failures")
{
	StoredFeed feed{{"list", "https://lists.example/list"}, {.node_id = "fw1"}};
	const auto first_member = [&] {
		return std::ranges::min({"fw1", "fw2", "fw3"}, {}, [&](const char *member) {
			return Scheduler::leaderless_delay_ms(feed, member);
		});
	};
	CHECK(Scheduler::leaderless_delay_ms(feed, "fw1") == 0);
	CHECK(Scheduler::leaderless_delay_ms(feed, "fw2") >= Scheduler::takeover_ms);
	std::set<std::string> downloaders;
	for (feed.status.failure_count = 1; feed.status.failure_count <= 10; feed.status.failure_count++)
		downloaders.insert(first_member());
	CHECK(downloaders.size() == 3);
	feed.status.requested_ms = 1;
	CHECK(Scheduler::leaderless_delay_ms(feed, "fw1") == 0);
}

} // namespace neuwerk::feeds
