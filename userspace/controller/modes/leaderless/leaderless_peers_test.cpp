// Tests that a report of a leaderless cluster names every member whose items are missing.
#include "controller/modes/leaderless/leaderless_peers.h"

#include "api/members/peer_queries.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

api::Response list_of(std::size_t count)
{
	return api::own_report(boost::json::serialize(boost::json::array(count, 1)));
}

struct ThreeMembers {
	Result<LeaderlessPeers::Responses> responses =
		LeaderlessPeers::Responses{{"b", list_of(1)}, {"c", list_of(2)}};
	std::vector<std::string> queries;

	std::vector<api::NodeReport> collect(std::uint32_t limit = 10)
	{
		LeaderlessPeers peers(
			[] {
				return RecordsStatus{
					.members = {{.id = "a", .is_self = true}, {.id = "b"}, {.id = "c"}}};
			},
			[&](const api::Call &, const std::vector<std::string> &ids,
			    const api::PassedRequest &passed) {
				CHECK(ids == std::vector<std::string>{"b", "c"});
				queries.push_back(passed.request.query);
				return responses;
			});
		const api::Request request{};
		return peers.collect({request}, {api::Report::Kind::findings, "/local", "since=1", limit})
			.value();
	}
};

} // namespace

TEST_CASE_FIXTURE(ThreeMembers, "one parallel request collects the items of all other members")
{
	const auto nodes = collect();
	CHECK(queries == std::vector<std::string>{"since=1"});
	CHECK(nodes.at(0).items.size() + nodes.at(1).items.size() == 3);
	CHECK(api::coverage_of(nodes).at("partial") == false);
}

TEST_CASE_FIXTURE(ThreeMembers, "a member that fails is named, and the items of the others remain")
{
	responses->erase("b");
	SUBCASE("it is down") {}
	SUBCASE("it times out")
	{
		responses->emplace("b", api::error_response(504, "no answer"));
	}
	SUBCASE("its response is cut off")
	{
		responses->emplace("b", api::Response{.body = R"({"items":[1)"});
	}
	const auto nodes = collect();
	const boost::json::object coverage = api::coverage_of(nodes);
	CHECK(coverage.at("node_errors").at(0).at("node_id") == "b");
	CHECK(coverage.at("nodes_queried") == 2);
	CHECK(coverage.at("nodes_responded") == 1);
	CHECK(nodes.at(1).items.size() == 2);
}

TEST_CASE_FIXTURE(ThreeMembers, "a request that cannot be sent makes the report partial")
{
	responses = fail(ErrorKind::unavailable, "no signing key");
	CHECK(collect().at(1).error == "no signing key");
}

TEST_CASE_FIXTURE(ThreeMembers, "a list that was shortened to fit into a message is partial")
{
	responses->at("b") = list_of(LeaderlessPeers::item_limit_count);
	CHECK(collect(LeaderlessPeers::item_limit_count).at(0).error.empty());
	const auto nodes = collect(10'000);
	CHECK(queries.back() == "since=1&limit=2000");
	CHECK(nodes.at(0).error == "only its 2000 newest findings are included");
	CHECK(nodes.at(1).error.empty());
}
