// Tests seeds that name the cluster port instead of the join port.
#include "cluster/enrolment/seed_listeners.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

JoinAnswer silent(const std::string &, const JoinRequest &)
{
	return std::unexpected(JoinRefusal{JoinStatus::unavailable, "no connection"});
}

} // namespace

TEST_CASE("the error identifies a cluster listener and names the join port")
{
	bool is_listener = true;
	SeedListeners listeners(silent, [&](const std::string &) -> Result<NodeSubject> {
		if (!is_listener)
			return fail(ErrorKind::unavailable, "nobody");
		return NodeSubject{.cluster_id = "c", .node_id = "n", .role = Role::voter};
	});
	const std::vector<std::string> seeds = {"10.0.0.1:9600", "10.0.0.2:9601"};
	const auto answer = listeners.call(seeds[0], {});
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::unavailable); // the next seed is asked
	CHECK(answer.error().what.starts_with("10.0.0.1:9600 is a cluster listener"));
	CHECK(answer.error().what.contains("the join listener is 10.0.0.1:9601"));
	CHECK(listeners.are_wrong({seeds[0]}));
	CHECK_FALSE(listeners.are_wrong(seeds));

	is_listener = false; // the listener has moved meanwhile
	CHECK(listeners.call(seeds[0], {}).error().what == "no connection");
	CHECK_FALSE(listeners.are_wrong({seeds[0]}));
}

TEST_CASE("a seed that answers is not probed")
{
	SeedListeners listeners(
		[](const std::string &, const JoinRequest &) -> JoinAnswer {
			return std::unexpected(JoinRefusal{JoinStatus::unauthenticated, "no"});
		},
		[](const std::string &) -> Result<NodeSubject> {
			FAIL("looked");
			return fail(ErrorKind::internal, "");
		});
	CHECK(listeners.call("10.0.0.1:9601", {}).error().what == "no");
}
