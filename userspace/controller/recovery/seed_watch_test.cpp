// Tests the message for each mismatch with a seed, and whether it fails /ready.
#include "controller/recovery/seed_watch.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

cluster::NodeSubject member_of(std::string cluster_id, std::uint64_t epoch = 1)
{
	return {.cluster_id = std::move(cluster_id),
		.node_id = "n",
		.role = cluster::Role::voter,
		.epoch = epoch};
}

const OwnCluster alone{.cluster_id = "mine", .epoch = 5, .is_alone = true, .made = "3 accounts"};

SeedMismatch compared(const OwnCluster &own, cluster::NodeSubject member)
{
	return compare_with_seed(own, {.seed = "10.0.0.1:9601", .member = std::move(member)});
}

} // namespace

TEST_CASE("a seed of the same cluster and epoch is not a mismatch")
{
	CHECK(compared(alone, member_of("mine", 5)).what.empty());
}

TEST_CASE("a node that is alone in a cluster of its own is not ready, and says what each choice keeps")
{
	const SeedMismatch mismatch = compared(alone, member_of("theirs"));
	CHECK(mismatch.is_fault);
	CHECK_FALSE(mismatch.may_join);
	for (const char *words : {"10.0.0.1:9601 belongs to cluster theirs", "alone in cluster mine",
				  "3 accounts", "take-over cluster", "take-over mine"})
		CHECK_MESSAGE(mismatch.what.contains(words), mismatch.what);
}

TEST_CASE("a node without user records needs no choice")
{
	OwnCluster untouched = alone;
	untouched.made.clear();
	CHECK(compared(untouched, member_of("theirs")).may_join);
	untouched.stays_apart = true;
	CHECK_FALSE(compared(untouched, member_of("theirs")).may_join);
}

TEST_CASE("a node that is set to stay in its own cluster is ready, and keeps warning")
{
	OwnCluster apart = alone;
	apart.stays_apart = true;
	const SeedMismatch mismatch = compared(apart, member_of("theirs"));
	CHECK_FALSE(mismatch.is_fault);
	CHECK(mismatch.what.contains("take-over cluster"));
}

TEST_CASE("a wrong seed does not take a cluster of several nodes out of service")
{
	OwnCluster several = alone;
	several.is_alone = false;
	const SeedMismatch mismatch = compared(several, member_of("theirs"));
	CHECK_FALSE(mismatch.is_fault);
	CHECK(mismatch.what.contains("belongs to another cluster, theirs: correct it"));
}

TEST_CASE("after a restore, the node in the older epoch must rejoin")
{
	const SeedMismatch restored = compared(alone, member_of("mine", 1));
	CHECK_FALSE(restored.is_fault);
	CHECK(restored.what.contains("on that node, run `neuwerkctl node reset-identity`"));
	const SeedMismatch left_behind = compared(alone, member_of("mine", 9));
	CHECK(left_behind.is_fault);
	CHECK_FALSE(left_behind.may_join);
	CHECK(left_behind.what.contains("on this node, run `neuwerkctl node reset-identity`"));
}

TEST_CASE("the watch probes the port before the seed's, skips unreachable seeds, and can stop mid-round")
{
	std::vector<std::string> looked;
	std::mutex mutex;
	SeedWatch watch({.seeds =
				 [] {
					 return std::vector<std::string>{"a:9601", "b:9601", "c:9601"};
				 },
			 .own = [] { return alone; },
			 .made = [] { return std::string("a policy of revision 2"); },
			 .probe = [&](const std::string &listener) -> Result<cluster::NodeSubject> {
				 const std::lock_guard lock(mutex);
				 looked.push_back(listener);
				 if (listener == "b:9600")
					 return member_of("theirs");
				 return fail(ErrorKind::unavailable, "silent");
			 }});
	while (watch.mismatch().what.empty())
		std::this_thread::yield();
	CHECK(watch.mismatch().what.contains("a policy of revision 2"));
	const std::lock_guard lock(mutex);
	CHECK(looked == std::vector<std::string>{"a:9600", "b:9600"});
}
