// Tests the cluster routes: members, info, administration, stats.cluster and the archive of all nodes.
#include "api/members/cluster_view.h"

#include "api/http/fake_cluster.h"
#include "api/http/server_fixture.h"
#include "api/route_fixture.h"
#include "features/status/fake_reports.h"
#include "base/text.h"
#include "controller/modes/raft/cluster_routes.h"
#include "telemetry/findings/test_archive.h"
#include "features/status/cluster_info_routes.h"

#include <chrono>
#include <semaphore>

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

class Own final : public FakeReports {
public:
	Result<std::string> dump = std::string("a's archive");

	Result<json::object> stats_object() override
	{
		return json::parse(R"({"dataplane":{"active_flows":3},"cluster":{"node_count":1}})")
			.as_object();
	}
	Result<std::string> sysdump() override
	{
		return dump;
	}
	Result<std::shared_ptr<StreamSource>> wiretap(const WiretapFilter &) override
	{
		return std::make_shared<FedStream>(feed);
	}
	std::shared_ptr<FedStream::Feed> feed = std::make_shared<FedStream::Feed>();
};

void add_both(Routes &routes, Services &services)
{
	add_cluster_routes(routes, services);
	add_cluster_info_routes(routes, services, nullptr);
	add_diagnostics_routes(routes, services);
}

// Node a is the leader of three nodes.
struct Leader {
	std::shared_ptr<Own> own = std::make_shared<Own>();
	FakeCluster cluster;
	std::unique_ptr<RouteFixture> bench;

	Leader()
	{
		cluster.lead();
		cluster.view.lag_limit_entries = 2;
		bench = std::make_unique<RouteFixture>(add_both, own, &cluster);
	}
	// Returns the wiretap's stream. `of_b` feeds the stream of node b once it is subscribed.
	std::shared_ptr<StreamSource> tap(std::string_view target)
	{
		cluster.view.nodes.pop_back(); // c
		cluster.peers[node_b] = [this](const PassedRequest &) {
			return Response{.stream = std::make_shared<FedStream>(of_b)};
		};
		return bench->stream(target);
	}
	std::shared_ptr<FedStream::Feed> of_b = std::make_shared<FedStream::Feed>();
	json::value get(std::string_view target)
	{
		const Answer answer = bench->get(target);
		CHECK(answer.status == 200);
		return answer.tree();
	}
	Answer post(std::string_view target, std::string_view body = "")
	{
		return bench->send(Method::post, target, body);
	}
};

constexpr std::string_view voters = "/api/v1/cluster/members/voters";
constexpr std::string_view remove_c = "/api/v1/cluster/members/12/remove";
constexpr std::string_view sysdump = "/api/v1/support/sysdump/cluster";

std::map<std::string, std::string> unpacked(const Answer &answer)
{
	REQUIRE(answer.status == 200);
	CHECK(answer.content_type == "application/gzip");
	const auto entries = observe::read_tar_gz(answer.body);
	REQUIRE(entries);
	std::map<std::string, std::string> files;
	for (const observe::ArchiveEntry &entry : *entries)
		files[entry.path] = entry.content;
	return files;
}

} // namespace

TEST_CASE("a node id is the decimal number of its UUID")
{
	CHECK(decimal_node_id("00000000-0000-0000-0000-000000000000") == "0");
	CHECK(decimal_node_id("00000000-0000-0000-0000-000000000064") == "100");
	CHECK(decimal_node_id("4b8e0f6e-9f7b-4c36-9a39-0f4f6a3d2c11") ==
	      "100429718838379741679666628276732636177");
	CHECK(decimal_node_id("FFFFFFFF-ffff-ffff-ffff-ffffffffffff") ==
	      "340282366920938463463374607431768211455");
	CHECK(decimal_node_id("no uuid") == "no uuid");
}

TEST_CASE("members are listed in the released format, with their raft id")
{
	Leader leader;
	leader.cluster.view.nodes[2].role = "learner";
	leader.cluster.view.nodes[2].is_voter = false;
	const json::value members = leader.get("/api/v1/cluster/members").at("members");
	REQUIRE(members.as_array().size() == 3);
	CHECK(members.at(0) == json::value{{"node_id", "10"},
					   {"raft_id", "1"},
					   {"addr", "10.0.0.a:9600"},
					   {"role", "leader"},
					   {"is_voter", true},
					   {"cloud_status", "unknown"},
					   {"drain_state", nullptr},
					   {"termination_event_id", nullptr},
					   {"auto_evict_reason", nullptr}});
	CHECK(members.at(2).at("role") == "learner");
	CHECK(members.at(2).at("is_voter") == false);
}

TEST_CASE("removing and replacing a member use the caller's identity and return decimal ids")
{
	Leader leader;
	CHECK(leader.post(remove_c, "{}").tree() == json::value{{"voters", {"10", "11"}}});
	CHECK(leader.post(remove_c, R"({"force":true})").status == 200);
	CHECK(leader.bench->send(Method::put, voters, R"({"ids":["10","11"],"force":true})").tree() ==
	      json::value{{"voters", {"10", "11"}}});
	CHECK(leader.cluster.asked() == std::vector<std::string>{"remove 12 tester", "remove 12 force tester",
								 "voters 10 11 force tester"});
}

TEST_CASE("an invalid body changes no member")
{
	Leader leader;
	for (const char *body : {"", "[]", "{", R"({"force":"yes"})", R"({"force":1})"})
		CHECK(leader.post(remove_c, body).error().starts_with("invalid json: "));
	for (const char *body : {"", "{}", R"({"ids":"10"})", R"({"ids":[10]})", R"({"ids":[],"force":2})"}) {
		CAPTURE(body);
		const Answer answer = leader.bench->send(Method::put, voters, body);
		CHECK(answer.status == 400);
		CHECK(answer.error().starts_with("invalid json: "));
	}
	CHECK(leader.cluster.asked().empty());
}

TEST_CASE("a refusal by the cluster keeps its error message")
{
	Leader leader;
	leader.cluster.voters = fail(ErrorKind::invalid_argument, "self removal requires force=true");
	CHECK(leader.post(remove_c, "{}").status == 400);
	CHECK(leader.post(remove_c, "{}").error() == "self removal requires force=true");
	leader.cluster.voters = fail(ErrorKind::conflict, "membership_change_in_progress");
	CHECK(leader.bench->send(Method::put, voters, R"({"ids":["10"]})").status == 409);
}

TEST_CASE("cluster info has every node with its lag, its connection and its certificate's expiry")
{
	Leader leader;
	leader.cluster.view.warnings = {"two of three"};
	leader.cluster.view.plan = "replace 12 by 13";
	leader.cluster.view.removed = {"gone"};
	leader.cluster.view.nodes[2].enforced_revision = 4;
	leader.cluster.view.nodes[2].policy_fault = "no room";
	const json::value info = leader.get("/api/v1/cluster/info");
	CHECK(info.at("cluster_id") == "11111111-1111-4111-8111-111111111111");
	CHECK(info.at("self") == "10");
	CHECK(info.at("leader") == "10");
	CHECK(info.at("is_leader") == true);
	CHECK(info.at("applied_index") == 40);
	CHECK(info.at("quorum") == 2);
	CHECK(info.at("voters_connected") == 3);
	CHECK(info.at("ha") == true);
	CHECK(info.at("removed") == json::value{"gone"});
	CHECK(info.at("policy_revision") == 5);
	CHECK(info.at("plan") == "replace 12 by 13");
	CHECK(info.at("warnings") == json::value{"two of three"});
	CHECK(info.at("generated_at") == "2027-01-15T08:00:00.123Z");
	CHECK(info.at("nodes").at(2) == json::value{{"node_id", "12"},
						    {"uuid", node_c},
						    {"raft_id", "3"},
						    {"endpoint", "10.0.0.c:9600"},
						    {"join_endpoint", nullptr},
						    {"role", "follower"},
						    {"is_voter", true},
						    {"is_self", false},
						    {"status", "active"},
						    {"connected", true},
						    {"heard_ms", 3},
						    {"clock_offset_ms", nullptr},
						    {"last_error", nullptr},
						    {"dataplane_applied_rev", 4},
						    {"service_applied_rev", 4},
						    {"policy_fault", "no room"},
						    {"certificate_expires_at", "2027-01-15T08:00:00Z"},
						    {"matched_index", 40},
						    {"lag_entries", 2},
						    {"caught_up", false}});
}

TEST_CASE("cluster info of a node without a leader marks the unknown values")
{
	Leader leader;
	leader.cluster.view.raft_view = {.leads = false, .leader = "", .index = 38};
	for (ClusterNode &node : leader.cluster.view.nodes) {
		node.role = "follower";
		node.matched = std::nullopt;
		node.connected = node.is_self;
		node.expires_s = std::nullopt;
	}
	leader.cluster.view.nodes[1].last_error = "no route to host";
	const json::value info = leader.get("/api/v1/cluster/info");
	CHECK(info.at("leader").is_null());
	CHECK(info.at("plan").is_null());
	CHECK(info.at("voters_connected") == 1);
	const json::value &other = info.at("nodes").at(1);
	CHECK(other.at("matched_index").is_null());
	CHECK(other.at("lag_entries").is_null());
	CHECK(other.at("caught_up") == false);
	CHECK(other.at("certificate_expires_at").is_null());
	CHECK(other.at("last_error") == "no route to host");
}

TEST_CASE("a cluster is highly available while it tolerates one more failure")
{
	Leader leader;
	CHECK(leader.get("/api/v1/cluster/info").at("ha") == true);
	CHECK(leader.get("/api/v1/cluster/info").at("losses_survived") == 1);
	leader.cluster.view.losses_survived = 0; // three of four
	CHECK(leader.get("/api/v1/cluster/info").at("ha") == "read-only-safe");
	CHECK(leader.get("/api/v1/cluster/info").at("losses_survived") == 0);
	leader.cluster.view.nodes[1].connected = false;
	CHECK(leader.get("/api/v1/cluster/info").at("ha") == "read-only-safe");
	leader.cluster.view.nodes[2].connected = false;
	CHECK(leader.get("/api/v1/cluster/info").at("ha") == false);
}

TEST_CASE("a voter that lags far behind does not count for the failure tolerance")
{
	Leader leader;
	ClusterState &view = leader.cluster.view;
	view.losses_survived = 0;
	view.last_index = 100; // under way
	CHECK(leader.get("/api/v1/cluster/info").at("ha") == "read-only-safe");
	view.nodes[2].matched = 39;
	const json::value info = leader.get("/api/v1/cluster/info");
	CHECK(info.at("ha") == "read-only-safe");
	CHECK(info.at("voters_connected") == 3);
	view.nodes[1].matched = 0;
	CHECK(leader.get("/api/v1/cluster/info").at("ha") == false);
}

TEST_CASE("an unreachable follower never counts as caught up")
{
	Leader leader;
	CHECK(leader.get("/api/v1/stats").at("cluster").at("followers_caught_up") == 1);
	leader.cluster.view.nodes[1].connected = false;
	const json::value stats = leader.get("/api/v1/stats").at("cluster");
	CHECK(stats.at("followers_caught_up") == 0);
	CHECK(stats.at("nodes").at(1).at("lag_entries") == 0);
	CHECK(stats.at("nodes").at(1).at("caught_up") == false);
}

TEST_CASE("each administrative operation reaches the cluster, and unknown ones have no route")
{
	Leader leader;
	leader.cluster.administered = R"({"tokens":[]})";
	CHECK(leader.post("/api/v1/cluster/administer/token-list").body == R"({"tokens":[]})");
	CHECK(leader.post("/api/v1/cluster/administer/token-reseal", "{}").status == 200);
	CHECK(leader.post("/api/v1/cluster/administer/token-drop", R"({"argument":"k2"})").status == 200);
	CHECK(leader.post("/api/v1/cluster/administer/ca-rotate", R"({"argument":"without-missing"})")
		      .status == 200);
	CHECK(leader.post("/api/v1/cluster/administer/cert-renew").status == 200);
	CHECK(leader.cluster.asked() ==
	      std::vector<std::string>{"token-list '' tester", "token-reseal '' tester",
				       "token-drop 'k2' tester", "ca-rotate 'without-missing' tester",
				       "cert-renew '' tester"});
	CHECK(leader.post("/api/v1/cluster/administer/format-disk").status == 404);
	CHECK(leader.post("/api/v1/cluster/administer/token-drop", R"({"argument":2})").status == 400);
	leader.cluster.administered = fail(ErrorKind::not_found, "token k2: there is none");
	CHECK(leader.post("/api/v1/cluster/administer/token-drop", R"({"argument":"k2"})").status == 404);
	CHECK(leader.cluster.asked().size() == 6);
}

TEST_CASE("standalone, the cluster's routes are refused before the body is read")
{
	RouteFixture alone(add_both, std::make_shared<FakeReports>());
	const std::string membership = "cluster membership requires cluster mode";
	CHECK(alone.get("/api/v1/cluster/members").error() == membership);
	CHECK(alone.get("/api/v1/cluster/info").error() == membership);
	CHECK(alone.send(Method::put, voters, "{").error() == membership);
	CHECK(alone.send(Method::post, remove_c, "{").error() == membership);
	CHECK(alone.send(Method::post, "/api/v1/cluster/administer/token-list", "{").error() ==
	      "cluster administration requires cluster mode");
	CHECK(alone.send(Method::post, sysdump).error() == "cluster sysdump requires cluster mode");
	CHECK(alone.get("/api/v1/cluster/info").status == 503);
}

TEST_CASE("stats.cluster comes from the cluster, and the rest from the node")
{
	Leader leader;
	std::swap(leader.cluster.view.nodes[1], leader.cluster.view.nodes[2]);
	leader.cluster.view.nodes[2].role = "learner";
	const json::value stats = leader.get("/api/v1/stats");
	CHECK(stats.at("dataplane").at("active_flows") == 3);
	const json::value &cluster = stats.at("cluster");
	CHECK(cluster.at("is_leader") == true);
	CHECK(cluster.at("current_term") == 7);
	CHECK(cluster.at("last_log_index") == 42);
	CHECK(cluster.at("last_applied") == 40);
	CHECK(cluster.at("node_count") == 3);
	CHECK(cluster.at("follower_count") == 2); // learners too
	CHECK(cluster.at("followers_caught_up") == 1);
	CHECK(cluster.at("nodes") == json::value{{{"node_id", "10"},
						  {"addr", "10.0.0.a:9600"},
						  {"role", "leader"},
						  {"matched_index", 42},
						  {"lag_entries", 0},
						  {"caught_up", true}},
						 {{"node_id", "11"},
						  {"addr", "10.0.0.b:9600"},
						  {"role", "follower"},
						  {"matched_index", 42},
						  {"lag_entries", 0},
						  {"caught_up", true}},
						 {{"node_id", "12"},
						  {"addr", "10.0.0.c:9600"},
						  {"role", "follower"},
						  {"matched_index", 40},
						  {"lag_entries", 2},
						  {"caught_up", false}}});
}

TEST_CASE("the cluster's archive holds one archive for each node, and lists the nodes that failed")
{
	Leader leader;
	leader.cluster.peers[node_b] = [](const PassedRequest &) { return Response{.body = "b's archive"}; };
	const Answer answer = leader.bench->send(Method::post, sysdump, "", {{"Authorization", "Bearer t"}});
	const auto files = unpacked(answer);
	CHECK(answer.header("content-disposition") ==
	      R"(attachment; filename="neuwerk-cluster-sysdump-20270115T080000Z.tar.gz")");
	CHECK(files.size() == 8);
	CHECK(files.at("nodes/10/sysdump.tar.gz") == "a's archive");
	CHECK(files.at("nodes/11/sysdump.tar.gz") == "b's archive");
	CHECK(json::parse(files.at("nodes/11/meta.json")) == json::value{{"node_id", "11"},
									 {"addr", "10.0.0.b:9600"},
									 {"role", "follower"},
									 {"state", "active"}});
	CHECK(json::parse(files.at("manifest.json")) ==
	      json::value{{"generated_at", "2027-01-15T08:00:00.123Z"},
			  {"partial", true},
			  {"nodes_succeeded", 2},
			  {"nodes_failed", 1}});
	const json::value overview = json::parse(files.at("cluster/overview.json"));
	CHECK(overview.at("leader_node_id") == "10");
	CHECK(overview.at("node_count") == 3);
	CHECK(overview.at("nodes").at(2) == json::value{{"node_id", "12"},
							{"addr", "10.0.0.c:9600"},
							{"role", "follower"},
							{"status", "failed"},
							{"error", "node " + node_c + ": no connection"},
							{"state", "active"}});
	CHECK(json::parse(files.at("cluster/failures.json")) ==
	      json::value{{"failures",
			   json::array{json::object{{"node_id", "12"},
						    {"addr", "10.0.0.c:9600"},
						    {"error", "node " + node_c + ": no connection"}}}}});
	const json::value membership = json::parse(files.at("cluster/membership.json"));
	CHECK(membership.at("current_term") == 7);
	CHECK(membership.at("last_log_index") == 42);
	CHECK(membership.at("last_applied_index") == 40);
	CHECK(membership.at("node_count") == 3);
	CHECK(membership.at("joint_configs") == json::parse(R"([["10","11","12"]])"));
	CHECK(membership.at("nodes").at(1).at("addr") == "10.0.0.b:9600");
	CHECK(membership.at("nodes").at(1).at("role") == "voter");
	const auto passed = leader.cluster.passed();
	REQUIRE(passed.size() == 2);
	CHECK(passed[0].request.method == "POST");
	CHECK(passed[0].request.request.path == "/api/v1/support/sysdump/node");
	CHECK(passed[0].request.request.headers ==
	      Headers{{"authorization", "Bearer t"}, {"x-neuwerk-cluster-sysdump-fanout", "1"}});
}

TEST_CASE("an archive that no node could make is a 502; one empty answer is a failure of its node")
{
	Leader leader;
	leader.own->dump = fail(ErrorKind::internal, "disk full");
	leader.cluster.peers[node_b] = [](const PassedRequest &) { return Response{}; };
	const Answer answer = leader.post(sysdump);
	CHECK(answer.status == 502);
	CHECK(answer.error() == "cluster sysdump failed on every node");
	leader.own->dump = "a's archive";
	const auto files = unpacked(leader.post(sysdump));
	CHECK(json::parse(files.at("manifest.json")).at("nodes_failed") == 2);
	CHECK_FALSE(files.contains("nodes/11/meta.json"));
}

TEST_CASE("the wiretap of any node shows the flows of all members")
{
	Leader leader;
	leader.of_b->say("event: flow\ndata: b\n\n");
	leader.own->feed->say("event: flow\ndata: a\n\n");
	std::counting_semaphore<> woken(0);
	const auto stream = leader.tap("/api/v1/wiretap/stream?proto=tcp");
	stream->on_ready([&] { woken.release(); });
	std::string all = stream->take();
	while (!all.contains("data: b")) { // b's comes when it is subscribed
		REQUIRE(woken.try_acquire_for(std::chrono::seconds(20)));
		all += stream->take();
	}
	stream->on_ready([] {});
	CHECK(all == "event: flow\ndata: a\n\nevent: flow\ndata: b\n\n");
	const auto passed = leader.cluster.passed();
	REQUIRE(passed.size() == 1);
	CHECK(passed[0].node_id == node_b);
	CHECK(passed[0].request.request.path == "/api/v1/wiretap/stream");
	CHECK(passed[0].request.request.query == "proto=tcp&consistency=local");
}

TEST_CASE("a member returns only its own flows to another member")
{
	Leader leader;
	leader.own->feed->say("data: a\n\n");
	const auto stream = leader.tap("/api/v1/wiretap/stream?proto=tcp&consistency=local");
	CHECK(stream->take() == "data: a\n\n");
	stream->on_ready([] {});
	leader.own->feed->say("", true);
	CHECK(stream->ended());
	CHECK(leader.cluster.passed().empty());
}

TEST_CASE("cluster membership needs a cluster, whatever else is wrong with the request")
{
	RouteFixture bench(add_cluster_routes);
	const std::string_view words = "cluster membership requires cluster mode";
	CHECK(bench.get("/api/v1/cluster/members").status == 503);
	CHECK(bench.get("/api/v1/cluster/members").error() == words);
	check_refusals(bench, Method::put, "/api/v1/cluster/members/voters",
		       {{R"({"ids":["1"]})", 503, words}, {"not json", 503, words}, {"", 503, words}});
	check_refusals(bench, Method::post, "/api/v1/cluster/members/not-a-number/remove",
		       {{"{}", 503, words}, {"", 503, words}});
}
