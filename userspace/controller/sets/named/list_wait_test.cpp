// Tests how long a policy waits for its lists.
#include "controller/sets/named/list_wait.h"

#include <doctest/doctest.h>

namespace neuwerk::sets {

TEST_CASE("a policy waits for a missing feed until the timeout, and only once")
{
	const model::Policy policy{.sets = {{"bad", {}, {"drop", "own"}}}};
	const Instant start{std::chrono::hours(1)}, end = start + ListWait::timeout;
	ListWait wait;
	CHECK(wait.check(policy, {{"drop", "own"}}, start));
	CHECK(wait.check(policy, {{"own"}, true}, start).error().what.ends_with("has feed 'drop'"));
	CHECK_FALSE(wait.check(policy, {{"own"}, true}, end - std::chrono::seconds(1)));
	CHECK(wait.check(policy, {{"own"}, true}, end));
	CHECK(wait.check(policy, {{"own"}, true}, end + std::chrono::seconds(1)));
	CHECK_FALSE(wait.check(policy, {{"drop"}, true}, end + std::chrono::seconds(2)));
}

TEST_CASE("a node that has never received lists waits without a timeout, if the policy needs any")
{
	model::Policy policy;
	model::SourceGroup &group = policy.source_groups.emplace_back();
	ListWait wait;
	CHECK(wait.check(policy, {.lacks_first_scopes = true}, Instant()));
	group.denies_threats = true;
	CHECK_FALSE(wait.check(policy, {}, Instant()));
	CHECK_FALSE(wait.check(policy, {}, Instant() + 10 * ListWait::timeout));
	CHECK(wait.check(policy, {.has_first_feeds = true}, Instant()));
	group.sources.kubernetes.emplace_back();
	CHECK_FALSE(wait.check(policy, {{}, true, true}, Instant()));
}

} // namespace neuwerk::sets
