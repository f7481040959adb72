// Tests joining nodes with a wrong port, an unreachable address, or each other as seeds, using complete
// members on loopback.
#include "cluster/enrolment/join_seeds.h"

#include "base/text.h"
#include "cluster/raft/member_entry.h"
#include "cluster/raft/member_fixture.h"

using namespace neuwerk;
using namespace neuwerk::cluster;

TEST_SUITE_BEGIN("members" * doctest::skip(testing::is_under_tsan));

TEST_CASE("any client can identify a cluster listener, and a join listener is not taken for one")
{
	Lab lab;
	lab.must_start(1);
	const auto seen = look_at_listener(format_endpoint(lab.members[1]->endpoint()));
	REQUIRE_MESSAGE(seen, (seen ? "" : seen.error().what));
	CHECK(seen->cluster_id == lab.members[1]->identity().cluster_id);
	CHECK(seen->node_id == lab.id(1));
	CHECK(seen->epoch == 1);
	CHECK(look_at_listener(lab.seed(1)).error().kind == ErrorKind::unavailable);
	CHECK(look_at_listener("127.0.0.1:1").error().kind == ErrorKind::unavailable);
}

TEST_CASE("a joiner whose only seed is a cluster listener gives up at once and names the right port")
{
	Lab lab;
	lab.must_start(1);
	const std::string wrong = format_endpoint(lab.members[1]->endpoint());
	const auto refused = lab.start(2, {wrong});
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::invalid_argument);
	CHECK(refused.error().what.contains(text(wrong, " is a cluster listener")));
	CHECK(refused.error().what.contains(join_listener_of(wrong)));
}

TEST_CASE("a node whose only seed is itself creates no cluster; with other seeds it skips itself")
{
	Lab lab;
	const auto alone = lab.options(2, {});
	const std::string own = format_endpoint(alone.join_bind);
	const auto refused = lab.start(2, {own});
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::invalid_argument);
	CHECK(refused.error().what.contains("is this node itself"));
	lab.must_start(1);
	lab.must_start(2, {own, lab.seed(1)});
	CHECK(lab.members[2]->identity().cluster_id == lab.members[1]->identity().cluster_id);
}

TEST_CASE("a joining node learns that its advertised address is unreachable, and joins with the right one")
{
	Lab lab;
	lab.must_start(1);
	auto lost = lab.options(2, {lab.seed(1)});
	lost.advertise = "127.0.0.1:1";
	{
		auto member = Member::start(lost, lab.files);
		REQUIRE(member);
		CHECK_FALSE((*member)->has_records());
	}
	auto mended = lab.options(2, {lab.seed(1)});
	auto member = Member::start(mended, lab.files);
	REQUIRE(member);
	lab.members[2] = std::move(*member);
	Lab::await([&] { return lab.members[2]->has_records(); });
	lab.await_voters(2);
}

TEST_CASE("a joining node gets the records from a new leader that its join reply did not list")
{
	Lab lab;
	lab.must_start(1);
	REQUIRE(enter(lab.options(3, {lab.seed(1)}), lab.files));
	lab.must_start(2, {lab.seed(1)});
	lab.await_voters(2);
	const consensus::Status first = lab.members[1]->store().status();
	Lab::await([&] {
		(void)lab.members[1]->store().consensus().transfer_leadership(0);
		return lab.leader() == 2;
	});
	lab.leader_silence = std::chrono::hours(1);
	lab.must_start(3);
	// The node receives a last heartbeat of the first leader, and stays connected to it.
	const consensus::Message heartbeat{.kind = consensus::MessageKind::heartbeat,
					   .from = first.self,
					   .to = lab.members[3]->identity().raft_id,
					   .term = first.term};
	Lab::await([&] {
		lab.members[3]->store().consensus().receive(heartbeat, "");
		return lab.members[3]->store().status().leader != 0;
	});
	lab.await_voters(3);
	Lab::await([&] { return lab.members[3]->has_records(); });
	CHECK(lab.members[3]->raft_id_of(lab.id(2)));
}

TEST_CASE("a node that waits for records learns from a member why that member cannot connect")
{
	Lab lab;
	std::string answer;
	auto first = lab.options(1, {});
	first.on_forwarded = [&](const ForwardedRequest &request) {
		CHECK(request.path == "/api/v1/cluster/info");
		return ForwardedReply{.status = 200,
				      .content_type = "application/json",
				      .headers = {},
				      .body = answer,
				      .stream = nullptr};
	};
	auto founded = Member::start(first, lab.files);
	REQUIRE(founded);
	lab.members[1] = std::move(*founded);
	auto lost = lab.options(2, {lab.seed(1)});
	lost.advertise = "127.0.0.1:1";
	auto newcomer = Member::start(lost, lab.files);
	REQUIRE(newcomer);
	const auto says = [&](const std::string &connected, const std::string &fault) {
		answer = text(R"({"nodes":[{"uuid":")", (*newcomer)->identity().node_id,
			      R"(","endpoint":"127.0.0.1:1","connected":)", connected, R"(,"last_error":)",
			      fault, "}]}");
		return ask_why_unheard(lost, lab.files);
	};
	CHECK(says("false", R"("refused")").contains("does not reach this one at 127.0.0.1:1: refused"));
	CHECK(says("false", "null").empty()); // it has not tried yet
	CHECK(says("true", "null").empty());
	answer = "no JSON";
	CHECK(ask_why_unheard(lost, lab.files).empty());
}

TEST_SUITE_END();
