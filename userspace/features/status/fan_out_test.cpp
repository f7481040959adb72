// Tests queries to all members: the requests, the merging of responses, and the reports of failures.
#include "api/members/fan_out.h"

#include "api/handling/settings_records.h"
#include "api/http/fake_cluster.h"
#include "api/members/merges.h"
#include "api/route_fixture.h"
#include "features/status/fake_reports.h"
#include "base/text.h"
#include "features/threats/fake_threats.h"
#include "store/records/records.h"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <set>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

std::string finding(std::string_view address, int first, int last, int count, std::string_view node)
{
	return text(R"({"finding_type":"l4_deny","policy_id":null,"source_group":"clients","hostname":null,)",
		    R"("dst_ip":")", address, R"(","dst_port":443,"proto":6,"fqdn":null,"sni":null,)",
		    R"("icmp_type":null,"icmp_code":null,"query_type":null,"first_seen":)", first,
		    R"(,"last_seen":)", last, R"(,"count":)", count, R"(,"node_ids":[")", node,
		    R"("],"rule":null,"revision":1,"sample_src_ips":[],"audited":false})");
}

std::string hits(std::string_view group, int current, int previous)
{
	return text(R"({"source_group_id":")", group, R"(","current_24h_hits":)", current,
		    R"(,"previous_24h_hits":)", previous, "}");
}

Response items(std::string_view list)
{
	return {.body = text(R"({"items":[)", list,
			     R"(],"partial":false,"node_errors":[],"nodes_queried":1,"nodes_responded":1})")};
}

class Own final : public FakeReports {
public:
	Result<std::string> findings = std::string("[]"), telemetry = std::string("[]");

	Result<std::string> audit_findings(const FindingFilter &) override
	{
		return findings;
	}
	Result<std::string> policy_telemetry() override
	{
		return telemetry;
	}
};

// Node a is the leader of three nodes.
struct Leader {
	std::shared_ptr<Own> own = std::make_shared<Own>();
	FakeCluster cluster;
	std::unique_ptr<RouteFixture> bench;

	explicit Leader(void (*add_routes)(Routes &, Services &) = add_diagnostics_routes)
	{
		cluster.lead();
		bench = std::make_unique<RouteFixture>(add_routes, own, &cluster);
	}
	void answer(const std::string &node_id, const Response &response)
	{
		cluster.peers[node_id] = [response](const PassedRequest &) { return response; };
	}
	json::value get(std::string_view target)
	{
		const Answer answer = bench->get(target);
		CHECK(answer.status == 200);
		return answer.tree();
	}
};

} // namespace

TEST_CASE("findings of all members are one list: the same finding once, with all counts and nodes")
{
	Leader leader;
	leader.own->findings = "[" + finding("198.51.100.1", 10, 20, 1, "a") + "]";
	leader.answer(node_b, items(finding("198.51.100.2", 5, 30, 7, "b") + "," +
				    finding("198.51.100.1", 15, 25, 2, "b")));
	leader.answer(node_c, items(finding("198.51.100.1", 8, 12, 4, "c")));
	const json::value all = leader.get("/api/v1/audit/findings");
	CHECK(all.at("partial") == false);
	CHECK(all.at("node_errors").as_array().empty());
	CHECK(all.at("nodes_queried") == 3);
	CHECK(all.at("nodes_responded") == 3);
	REQUIRE(all.at("items").as_array().size() == 2);
	CHECK(all.at("items").at(0).at("dst_ip") == "198.51.100.2"); // the newest first
	const json::value &merged = all.at("items").at(1);
	CHECK(merged.at("count") == 7);
	CHECK(merged.at("first_seen") == 8);
	CHECK(merged.at("last_seen") == 25);
	CHECK(merged.at("node_ids") == json::value{"a", "b", "c"});
}

TEST_CASE("a member is queried for its local items, with the caller's credentials and no other request data")
{
	Leader leader;
	(void)leader.bench->send(Method::get, "/api/v1/audit/findings?limit=5&source_group=x", "",
				 {{"Authorization", "Bearer t"}, {"Cookie", "c"}, {"X-Other", "1"}});
	auto passed = leader.cluster.passed();
	REQUIRE(passed.size() == 2);
	for (const auto &[node_id, question] : passed) {
		CHECK((node_id == node_b || node_id == node_c));
		CHECK(question.method == "GET");
		CHECK_FALSE(question.is_local);
		CHECK(question.request.path == "/api/v1/audit/findings/local");
		CHECK(question.request.query == "limit=5&source_group=x");
		CHECK(question.request.headers == Headers{{"authorization", "Bearer t"}, {"cookie", "c"}});
	}
	const Request request{.method = Method::get, .path = "/", .peer = "local"};
	CHECK(request_as_caller({request, {}, {}, true}, "GET", "/x").is_local);
}

TEST_CASE("the merged list respects the requested limit")
{
	Leader leader;
	leader.own->findings = "[" + finding("198.51.100.1", 1, 30, 1, "a") + "]";
	leader.answer(node_b, items(finding("198.51.100.2", 1, 20, 5, "b") + "," +
				    finding("198.51.100.3", 1, 20, 6, "b")));
	leader.answer(node_c, items(""));
	const json::value two = leader.get("/api/v1/audit/findings?limit=2");
	REQUIRE(two.at("items").as_array().size() == 2);
	CHECK(two.at("items").at(1).at("dst_ip") == "198.51.100.3"); // equally recent, with a higher count
}

TEST_CASE("a failed member is listed with its decimal id and the reason, beside the other results")
{
	Leader leader;
	leader.own->findings = "[" + finding("198.51.100.1", 1, 2, 3, "a") + "]";
	leader.answer(node_b, error_response(500, "disk gone"));
	const json::value all = leader.get("/api/v1/audit/findings");
	CHECK(all.at("partial") == true);
	CHECK(all.at("nodes_queried") == 3);
	CHECK(all.at("nodes_responded") == 1);
	CHECK(all.at("items").as_array().size() == 1);
	CHECK(all.at("node_errors") ==
	      json::value{{{"node_id", "11"}, {"error", R"(status 500: {"error":"disk gone"})"}},
			  {{"node_id", "12"}, {"error", "node " + node_c + ": no connection"}}});
	// A malformed response is discarded entirely, including the items before the bad one.
	leader.answer(node_c, items(""));
	for (const std::string &body :
	     {std::string("no json"), std::string("[]"), std::string(R"({"items":7})"),
	      "{\"items\":[" + finding("198.51.100.9", 1, 2, 3, "b") + R"(,{"count":1}]})"}) {
		CAPTURE(body);
		leader.answer(node_b, {.body = body});
		const json::value rest = leader.get("/api/v1/audit/findings");
		REQUIRE(rest.at("node_errors").as_array().size() == 1);
		CHECK(rest.at("node_errors").at(0).at("node_id") == "11");
		CHECK(std::string_view(rest.at("node_errors").at(0).at("error").as_string())
			      .starts_with("invalid response payload: "));
		CHECK(rest.at("items").as_array().size() == 1);
	}
	leader.own->findings = fail(ErrorKind::unavailable, "audit store unavailable");
	CHECK(leader.get("/api/v1/audit/findings").at("node_errors").at(0) ==
	      json::value{{"node_id", "10"}, {"error", "audit store unavailable"}});
}

TEST_CASE("telemetry adds up over the members, the busiest group first")
{
	Leader leader;
	leader.own->telemetry = "[" + hits("quiet", 1, 0) + "," + hits("busy", 3, 1) + "]";
	leader.answer(node_b, items(hits("busy", 4, 1) + "," + hits("also", 1, 0)));
	leader.answer(node_c, items(hits("late", 1, 9)));
	const json::value all = leader.get("/api/v1/policy/telemetry");
	CHECK(json::serialize(all.at("items")) == "[" + hits("busy", 7, 2) + "," + hits("late", 1, 9) + "," +
							  hits("also", 1, 0) + "," + hits("quiet", 1, 0) +
							  "]");
	leader.answer(node_c, items(R"({"source_group_id":"late"})"));
	CHECK(leader.get("/api/v1/policy/telemetry").at("partial") == true);
}

TEST_CASE("this node alone is asked for /local and with consistency=local")
{
	Leader leader;
	for (const char *target :
	     {"/api/v1/audit/findings/local", "/api/v1/audit/findings?consistency=local",
	      "/api/v1/policy/telemetry/local", "/api/v1/policy/telemetry?consistency=local"}) {
		const json::value own = leader.get(target);
		CHECK(own.at("nodes_queried") == 1);
		CHECK(own.at("partial") == false);
	}
	CHECK(leader.cluster.passed().empty());
}

TEST_CASE("members that are not active yet are not asked")
{
	Leader leader;
	leader.cluster.view.nodes[2].status = "pending";
	leader.answer(node_b, items(""));
	CHECK(leader.get("/api/v1/audit/findings").at("nodes_queried") == 2);
}

TEST_CASE("members are queried for threat findings only while the feature is on")
{
	Leader leader(add_routes_without_threats);
	leader.bench->put_record(records::key::threat_intel, R"({"enabled":true,"alert_threshold":"high"})");
	RouteFixture plain(add_routes_without_threats);
	plain.put_record(records::key::threat_intel, R"({"enabled":true,"alert_threshold":"high"})");
	const std::string local = plain.get("/api/v1/threats/findings/local").body;
	leader.answer(node_b, {.body = local});
	leader.answer(node_c, {.body = local});
	const json::value on = leader.get("/api/v1/threats/findings");
	CHECK(on.at("disabled") == false);
	CHECK(on.at("nodes_queried") == 3);
	CHECK(on.at("nodes_responded") == 3);
	CHECK(on.at("node_errors").as_array().empty());
	leader.bench->put_record(records::key::threat_intel, R"({"enabled":false,"alert_threshold":"high"})");
	const std::size_t asked = leader.cluster.passed().size();
	CHECK(leader.get("/api/v1/threats/findings").at("nodes_queried") == 0);
	CHECK(leader.cluster.passed().size() == asked);
}

TEST_CASE("threat findings of the same indicator become one")
{
	const auto threat = [](std::string_view group, int count, std::string_view severity,
			       std::string_view node) {
		return json::parse(text(
			R"([{"indicator":"bad.example","indicator_type":"hostname","observation_layer":"dns",)",
			R"("match_source":"stream","source_group":")", group, R"(","severity":")", severity,
			R"(","feed_hits":[],"first_seen":)", 10 - count, R"(,"last_seen":)", 10 + count,
			R"(,"count":)", count, R"(,"sample_node_ids":[")", node,
			R"("],"alertable":false,"audit_links":[],"enrichment_status":"not_requested"}])"));
	};
	const auto merge = merge_threats(10);
	REQUIRE(merge->add(threat("Clients", 2, "low", "a").as_array()));
	REQUIRE(merge->add(threat("clients", 3, "critical", "b").as_array()));
	REQUIRE(merge->add(threat("others", 1, "low", "a").as_array()));
	CHECK_FALSE(merge->add(json::parse(R"([{"indicator":"x"}])").as_array()));
	const json::value all = json::parse(merge->items());
	REQUIRE(all.as_array().size() == 2);
	CHECK(all.at(0).at("count") == 5);
	CHECK(all.at(0).at("severity") == "critical");
	CHECK(all.at(0).at("first_seen") == 7);
	CHECK(all.at(0).at("last_seen") == 13);
	CHECK(all.at(0).at("sample_node_ids") == json::value{"a", "b"});
	CHECK(json::parse(merge_threats(0)->items()).as_array().empty());
}

TEST_CASE("members are asked at the same time, a bounded number of them")
{
	FakeCluster cluster;
	std::mutex mutex;
	std::condition_variable changed;
	std::size_t come = 0;
	std::set<std::thread::id> threads;
	std::vector<std::string> node_ids;
	for (int i = 0; i < 20; i++) {
		node_ids.push_back(text("node", i));
		cluster.peers[node_ids.back()] = [&](const PassedRequest &) {
			std::unique_lock lock(mutex);
			come++;
			threads.insert(std::this_thread::get_id());
			changed.notify_all();
			// The first requests wait for each other, so sequential requests would time out.
			changed.wait_for(lock, std::chrono::seconds(20),
					 [&] { return come >= fan_out_thread_count; });
			return Response{};
		};
	}
	const auto answers = ask_members(cluster, node_ids, {});
	CHECK(threads.size() == fan_out_thread_count);
	REQUIRE(answers.size() == node_ids.size());
	for (std::size_t i = 0; i < answers.size(); i++) {
		CHECK(answers[i].node_id == node_ids[i]);
		CHECK(answers[i].response);
	}
	CHECK(ask_members(cluster, {}, {}).empty());
}
