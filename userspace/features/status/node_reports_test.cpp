// Tests the reports and policy queries with a fake datapath, poller and repository.
#include "features/status/node_reports.h"

#include "controller/policy/preview/preview.h"

#include "base/temporary_directory.h"
#include "base/text.h"
#include "features/explain/policy_queries.h"
#include "controller/policy/policy_controller_fixture.h"
#include "controller/diagnosis/event_streams.h"
#include "controller/host/fake_routes.h"
#include "features/status/finding_collector.h"
#include "policy/model/abi_address.h"

#include <boost/json.hpp>

#include <netinet/in.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::daemon;
namespace json = boost::json;

namespace {

constexpr const char *with_rules =
	R"({"default_policy":"deny","source_groups":[{"id":"clients","mode":"enforce",
	"sources":{"cidrs":["10.0.0.0/24"]},"rules":[
	{"id":"web","mode":"enforce","action":"allow","match":{"proto":"tcp","dst_ports":[80]}},
	{"id":"ssh","mode":"audit","allow_in_audit":true,"action":"deny",
	"match":{"proto":"tcp","dst_ports":[22]}}]}]})";

struct NodeViews : NodeReports, NodePolicyQueries {
	NodeViews(NodeMonitor &node, const std::unique_ptr<observe::Observer> &observer, const Clock &clock)
	    : NodeReports({node, observer, clock}), NodePolicyQueries(node, clock, nullptr)
	{
	}
};

struct Bench : ControllerFixture {
	TemporaryDirectory directory;
	FakePoller poller;
	FakeRoutes routes;
	Facts facts = two_ports(); // of the kernel, now
	EventHub events;
	EventLoop loop;
	std::unique_ptr<observe::Observer> observer;
	std::optional<Policies> policies;
	std::optional<NodeMonitor> node;
	std::optional<NodeViews> appliance;
	std::thread thread;

	Bench()
	{
		ControllerFixture::start();
		observer = observe::Observer::open(
			{.directory = directory / ".",
			 .node_id = "6f1d9a52-8f1e-4b44-9d3e-0a4a0f7f1c11",
			 .now_ms = [this] { return now_ms; },
			 .policy_of =
				 [this](std::uint32_t generation) {
					 return std::tuple(generations.origin(generation).revision,
							   std::string(nil_uuid), std::string());
				 }});
		policies.emplace(loop, *control);
		policies->open(repository);
		node.emplace(
			NodeMonitor::Dependencies{.loop = loop,
						  .control = *control,
						  .enforcer = enforcer,
						  .generations = generations,
						  .poller = poller,
						  .events = events,
						  .read_port_states = [this] { return Result<Facts>(facts); },
						  .poller_restarts = [] { return std::uint64_t{2}; },
						  .policy_counts = [this] { return policies->counts(); },
						  .routes = routes});
		wait_for = [this](const auto &answer) { return policies->writer().wait_for(answer); };
		appliance.emplace(*node, observer, clock);
		thread = std::thread([this] { loop.run(); });
	}
	~Bench()
	{
		events.close();
		loop.stop();
		thread.join();
		loop.close();
	}
	Result<PolicyWritten> put(std::string_view document)
	{
		return policies->write_policy({.document = document, .author = "alice", .message = {}});
	}
	json::value ask(const std::string &protocol, int port)
	{
		const auto answer =
			appliance->explain(json::serialize(json::object{{"source", "10.0.0.5"},
									{"destination", "198.51.100.7"},
									{"protocol", protocol},
									{"destination_port", port}}));
		REQUIRE_MESSAGE(answer, (answer ? "" : answer.error().what));
		return json::parse(*answer);
	}
};

json::value tree(const Result<std::string> &answer)
{
	REQUIRE_MESSAGE(answer, (answer ? "" : answer.error().what));
	return json::parse(*answer);
}

} // namespace

TEST_CASE_FIXTURE(Bench, "a policy is written, explained with its names and its revision, and read back")
{
	const auto written = put(with_rules);
	REQUIRE(written);
	CHECK(written->generation == 2);

	const json::value web = ask("tcp", 80);
	CHECK(web.at("allowed").as_bool());
	CHECK(web.at("group") == "clients");
	CHECK(web.at("rule") == "web");
	CHECK(web.at("generation") == 2);
	CHECK(web.at("revision") == 1);
	CHECK(web.at("mode") == "");
	const json::value ssh = ask("TCP", 22);
	CHECK(ssh.at("allowed").as_bool());
	CHECK(ssh.at("mode") == "audited");
	CHECK(ssh.at("audit") == "clients/ssh");
	const json::value dns = ask("udp", 53);
	CHECK_FALSE(dns.at("allowed").as_bool());
	CHECK(dns.at("verdict") == "denied_by_default");
	CHECK(dns.at("group") == "default");

	CHECK(policies->policy()->document == written->record.document);
	CHECK(policies->policy_history()->size() == 1);
	CHECK(policies->policy_at(1)->author == "alice");
}

TEST_CASE_FIXTURE(Bench, "a query for an invalid packet is refused with the name of the field")
{
	const auto refusal = [&](const char *question) { return appliance->explain(question).error().what; };
	CHECK(refusal(R"({"source":"10.0.0.5","destination":"1.2.3.4","protocol":"tcp","destination_port":70000})") ==
	      "destination_port: 70000 is above 65535");
	CHECK(refusal(R"({"source":"ten","destination":"1.2.3.4","protocol":"tcp"})") ==
	      "source: 'ten' is not an address such as 192.0.2.1 or 2001:db8::1");
	CHECK(refusal(R"({"source":"10.0.0.5","destination":"*.example.com","protocol":"tcp"})") ==
	      "destination: '*.example.com' is a pattern: write one hostname");
	CHECK(refusal("[").starts_with("invalid json: "));
}

TEST_CASE_FIXTURE(Bench, "the state of the policy says what is enforced, what is pending and what waits")
{
	const json::value fresh = json::parse(policies->policy_status());
	CHECK(fresh.at("revision") == 0);
	CHECK(fresh.at("generation") == 1);
	CHECK(fresh.at("pending").is_null());
	CHECK(fresh.at("confirm").is_null());
	CHECK(fresh.at("enforced_since") == "2027-01-15T08:00:00Z");
	CHECK(fresh.at("last_error").is_null());

	REQUIRE(put(allow_all));
	enforcer.flip_fails = true;
	PolicyWrite waiting{.document = with_rules, .author = "alice", .message = {}};
	waiting.confirm_s = 60;
	const auto written = policies->write_policy(waiting);
	REQUIRE(written);
	CHECK(written->activation_pending);
	const json::value status = json::parse(policies->policy_status());
	CHECK(status.at("revision") == 2);
	CHECK(status.at("enforced_revision") == 1);
	CHECK(status.at("pending").at("revision") == 2);
	CHECK(status.at("pending").at("attempts") == 1);
	CHECK(status.at("confirm").at("previous_revision") == 1);
	CHECK(status.at("confirm").at("deadline") == "2027-01-15T08:01:00Z");
	CHECK(status.at("last_error") == "flip: broken");
	CHECK(policies->confirm_policy("bob", ""));
	CHECK(json::parse(policies->policy_status()).at("confirm").is_null());
}

TEST_CASE_FIXTURE(Bench, "two documents are compared by name and by packet")
{
	const json::value same = tree(appliance->diff_policies(with_rules, with_rules));
	CHECK(same.at("equivalent").as_bool());
	CHECK(same.at("examples").as_array().empty());
	const json::value open = tree(appliance->diff_policies(with_rules, allow_all));
	CHECK_FALSE(open.at("equivalent").as_bool());
	CHECK(open.at("default_policy_changed").as_bool());
	CHECK(open.at("groups").at("removed").as_array() == json::array{"clients"});
	REQUIRE_FALSE(open.at("examples").as_array().empty());
	const json::value &example = open.at("examples").as_array()[0];
	CHECK_FALSE(example.at("from").at("allowed").as_bool());
	CHECK(example.at("to").at("verdict") == "allowed");
	const auto broken = appliance->diff_policies(with_rules, "{");
	REQUIRE_FALSE(broken);
	CHECK(broken.error().what.starts_with("to: E_JSON"));
}

TEST_CASE_FIXTURE(Bench, "a comparison counts what opens, what closes and which flows end")
{
	v1::Flow web;
	web.set_inside_address("10.0.0.5");
	web.set_remote_address("198.51.100.7");
	web.set_remote_port(80);
	web.set_protocol("tcp");
	poller.flows = {web, web};
	const json::value closed = tree(appliance->diff_policies(with_rules, deny_all));
	CHECK(closed.at("closes_everything").as_bool());
	CHECK(closed.at("closes") == 2); // what web and the audited ssh let pass
	CHECK(closed.at("opens") == 0);
	CHECK(closed.at("flows") == json::parse(R"({"active":2,"judged":2,"ending":2})"));
	for (const json::value &example : closed.at("examples").as_array()) {
		const bool is_web = example.at("from").at("rule") == "web";
		CHECK(example.at("from").at("match").at("dst_ports") == json::array{is_web ? 80 : 22});
		CHECK(example.at("to").at("match").is_null());
	}

	const json::value opened = tree(appliance->diff_policies(deny_all, with_rules));
	CHECK(opened.at("opens") == 2);
	CHECK(opened.at("flows").at("ending") == 0);
	for (const char *document : {with_rules, deny_all})
		CHECK_FALSE(
			tree(appliance->diff_policies(deny_all, document)).at("closes_everything").as_bool());
	poller.answers = false;
	CHECK(tree(appliance->diff_policies(with_rules, deny_all)).at("flows").is_null());
}

TEST_CASE_FIXTURE(Bench, "a comparison shows both what opens and what closes, however much of one there is")
{
	const auto ports = [](const char *prefix, int first, int count) {
		std::string rules;
		for (int port = first; port < first + count; port++)
			rules += text(rules.empty() ? "" : ",", R"({"id":")", prefix, port,
				      R"(","action":"allow","match":{"proto":"tcp","dst_ports":[)", port,
				      "]}}");
		return text(
			R"({"source_groups":[{"id":"g","mode":"enforce","sources":{"cidrs":["10.0.0.0/24"]},)",
			R"("rules":[)", rules, "]}]}");
	};
	const json::value answer = tree(appliance->diff_policies(ports("a", 100, 1), ports("b", 200, 60)));
	CHECK(answer.at("opens") == 60);
	CHECK(answer.at("closes") == 1);
	CHECK_FALSE(answer.at("complete").as_bool());
	const json::array &examples = answer.at("examples").as_array();
	REQUIRE(examples.size() == diff_example_limit_count);
	CHECK(examples[0].at("from").at("rule") == "a100");
	CHECK(examples[1].at("to").at("allowed").as_bool());

	const json::value many = tree(appliance->diff_policies(ports("a", 100, 60), ports("b", 200, 60)));
	const auto closing =
		std::ranges::count_if(many.at("examples").as_array(), [](const json::value &each) {
			return each.at("from").at("allowed").as_bool();
		});
	CHECK(closing == diff_example_limit_count / 2);
}

TEST_CASE_FIXTURE(Bench, "the tests of a document are run without writing it")
{
	const json::value outcome = tree(appliance->test_policy(
		R"({"default_policy":"allow","tests":[
		{"name":"open","from":"10.0.0.5","to":"1.2.3.4","proto":"udp","dport":53,"expect":"allow"},
		{"name":"shut","from":"10.0.0.5","to":"1.2.3.4","proto":"udp","dport":53,"expect":"deny"}]})"));
	CHECK_FALSE(outcome.at("passed").as_bool());
	CHECK(outcome.at("tests").as_array()[0].at("passed").as_bool());
	CHECK(outcome.at("tests").as_array()[1].at("detail") ==
	      "expected deny, but it is allowed by default");
	CHECK(enforcer.current == 1);
}

TEST_CASE_FIXTURE(Bench, "status shows the node, its ports and its poller; readiness follows the poller")
{
	REQUIRE(put(with_rules));
	const json::value well = tree(appliance->node_status());
	CHECK(well.at("ready").as_bool());
	CHECK(well.at("generation") == 2);
	CHECK(well.at("snat") == "auto 203.0.113.1");
	CHECK(well.at("ports").as_array()[1].at("side") == "outside");
	CHECK(well.at("dataplane").at("pid") == 99);
	bool is_ready = false;
	(void)appliance->readiness(false, is_ready);
	CHECK(is_ready);

	poller.answers = false;
	CHECK(tree(appliance->node_status()).at("dataplane").is_null());
	const std::string checks = appliance->readiness(false, is_ready);
	CHECK_FALSE(is_ready);
	CHECK(checks.contains("dataplane_running"));
	poller.answers = true;
	node->drain();
	(void)appliance->readiness(false, is_ready);
	CHECK_FALSE(is_ready);
	(void)appliance->readiness(true, is_ready); // no new packets should come here either
	CHECK_FALSE(is_ready);
}

TEST_CASE_FIXTURE(Bench, "a write that waits for the store blocks neither readiness nor the control thread")
{
	const auto in_time = [](const auto &answer) { // It expires only if the call hangs.
		return answer.wait_for(std::chrono::seconds(30)) == std::future_status::ready;
	};
	REQUIRE(put(with_rules));
	std::future<int> readiness;
	std::future<Result<>> poller_event; // like the restart of a poller
	bool are_answered = false;
	repository.meanwhile = [&] {
		readiness = std::async(std::launch::async,
				       [this] { return node->answer_http("/ready/dataplane").status; });
		poller_event = std::async(std::launch::async,
					  [this] { return loop.call([]() -> Result<> { return {}; }); });
		are_answered = in_time(readiness) && in_time(poller_event);
	};
	CHECK(put(allow_all));
	CHECK(are_answered);
	CHECK(readiness.get() == 200);
	CHECK(poller_event.get());
	CHECK(is_open());
}

TEST_CASE_FIXTURE(Bench, "flows come from the poller, counters from both, stats from a snapshot")
{
	for (int i = 0; i < 3; i++)
		poller.flows.emplace_back().set_inside_port(1000 + static_cast<std::uint32_t>(i));
	CHECK(tree(appliance->flows({.limit = 2})).as_array().size() == 2);
	CHECK(tree(appliance->flows({})).as_array().size() == 3);

	enforcer.xdp[NW_VERDICT_denied_by_rule] = {.packets = 3, .bytes = 180};
	const json::value counters = tree(appliance->counters());
	const json::value &denied = counters.at("counters").as_array()[NW_VERDICT_denied_by_rule];
	CHECK(denied.at("stage") == "xdp");
	CHECK(denied.at("verdict") == "denied_by_rule");
	CHECK(denied.at("packets") == 3);

	CHECK_FALSE(appliance->recent_stats());
	CHECK(tree(appliance->stats()).at("dataplane").at("packets").at("deny") == 3);
	CHECK(appliance->recent_stats() == appliance->stats().value());
	CHECK(tree(appliance->stats()).at("dataplane").at("active_flows") == 3);
	enforcer.xdp[NW_VERDICT_denied_by_rule].packets = 9;
	CHECK(tree(appliance->stats()).at("dataplane").at("packets").at("deny") == 3);
	clock.advance(NodeViews::stats_age_max);
	CHECK_FALSE(appliance->recent_stats());
	CHECK(tree(appliance->stats()).at("dataplane").at("packets").at("deny") == 9);
}

TEST_CASE_FIXTURE(Bench, "events stream from the subscription on, and end with the node")
{
	const auto stream = *appliance->events();
	CHECK(stream->take() == ": subscribed\n\n");
	CHECK(stream->take().empty());
	int woken = 0;
	stream->on_ready([&] { woken++; });
	v1::Event event;
	event.set_kind("denied");
	events.publish(event);
	CHECK(woken == 1);
	const std::string sent = stream->take();
	CHECK(sent.starts_with("data: {"));
	CHECK(sent.ends_with("}\n\n"));
	CHECK(sent.contains(R"("kind":"denied")"));
	CHECK_FALSE(stream->ended());
	events.close();
	CHECK(stream->ended());
}

TEST_CASE_FIXTURE(Bench, "counted denials become findings that name group, rule and revision")
{
	REQUIRE(put(with_rules));
	nw_denial line{};
	line.key.kind = NW_EVENT_denied;
	line.key.verdict = NW_VERDICT_denied_by_default;
	line.key.protocol = 17;
	line.key.service_port_be = htons(53);
	line.key.group = NW_NO_GROUP;
	line.key.rule = NW_NO_RULE;
	line.key.generation = 2;
	line.key.destination = model::to_abi(outside);
	line.source = model::to_abi(inside);
	enforcer.denials = {{line, 40}};
	telemetry::EventFeed feed;
	telemetry::TrafficDecoder decoder(feed, [&](auto &event) { name_event(event, generations); });
	FindingCollector collector({.observer = *observer,
				    .enforcer = enforcer,
				    .decoder = decoder,
				    .poller = poller,
				    .events = feed});
	collector.round();
	const json::value findings = tree(appliance->audit_findings({}));
	REQUIRE(findings.as_array().size() == 1);
	const json::value &finding = findings.as_array()[0];
	CHECK(finding.at("source_group") == "default");
	CHECK(finding.at("dst_ip") == "198.51.100.7");
	CHECK(finding.at("dst_port") == 53);
	CHECK(finding.at("count") == 40);
	CHECK(finding.at("revision") == 1);
}

TEST_CASE_FIXTURE(Bench, "health, readiness and metrics are answered, and draining shows")
{
	CHECK(node->answer_http("/health").body == R"({"status":"ok"})");
	CHECK(node->answer_http("/nothing").status == 404);
	REQUIRE(put(with_rules));
	CHECK(node->answer_http("/ready").status == 200);
	CHECK_FALSE(put("{"));
	const api::Response metrics = node->answer_http("/metrics");
	CHECK(metrics.content_type == "text/plain; version=0.0.4");
	CHECK(metrics.body.contains("dp_policy_generation 2\n"));
	CHECK(metrics.body.contains("policy_applies_total{result=\"refused\"} 1\n"));
	CHECK(metrics.body.contains("poller_restarts_total 2\n"));
	CHECK(metrics.body.contains("node_check_ok{check=\"next_hop\"} 1\n"));
	node->drain();
	CHECK(node->answer_http("/ready").status == 503);
	const std::string drained = node->answer_http("/metrics").body;
	CHECK(drained.contains("node_check_ok{check=\"draining\"} 0\n"));
	CHECK(drained.contains("node_ready 0\n"));
}

TEST_CASE_FIXTURE(Bench,
		  "an appliance that never got a policy is not ready, one that denies all on purpose is")
{
	const api::Response fresh = node->answer_http("/ready/dataplane");
	CHECK(fresh.status == 503);
	CHECK(fresh.body.contains("everything is dropped until a first policy is written"));
	CHECK(node->answer_http("/ready").status == 503);
	CHECK(ask("tcp", 80).at("why") == "no policy has been applied yet: all traffic is denied");
	REQUIRE(put(first_document));
	CHECK(node->answer_http("/ready").status == 200);
	CHECK(ask("tcp", 80).at("why") == "no group decided and default_policy is deny");
}

TEST_CASE_FIXTURE(Bench, "readiness and explanations follow the current links, addresses and routes")
{
	REQUIRE(put(allow_all));
	const auto is_ready = [&] { return node->answer_http("/ready").status == 200; };
	const auto is_allowed = [&] { return ask("tcp", 80).at("allowed").as_bool(); };
	const auto breaks = [&](auto spoil) {
		CHECK(is_ready());
		CHECK(is_allowed());
		spoil();
		CHECK_FALSE(is_ready());
		CHECK(node->answer_http("/ready/dataplane").status == 503);
		CHECK_FALSE(is_allowed());
		CHECK(ask("tcp", 80).at("policy_allows").as_bool());
		facts = two_ports();
		routes = FakeRoutes();
		poller.answers = true;
	};
	breaks([&] { facts[0].has_xdp = false; });
	breaks([&] { facts[1].has_carrier = false; });
	breaks([&] { facts[1].addresses.clear(); });
	breaks([&] { routes.elsewhere.reset(); });
	breaks([&] { routes.gateway = NeighbourState::failed; });
	breaks([&] { poller.answers = false; });
	CHECK(is_ready());
}

TEST_CASE_FIXTURE(Bench, "an explanation has the route of the packet beside the policy's verdict")
{
	REQUIRE(put(allow_all));
	const json::value answer = ask("tcp", 80);
	CHECK(answer.at("verdict") == "handed_to_poller");
	CHECK(answer.at("ingress") == "in0");
	CHECK(answer.at("egress") == "out0");
	CHECK(answer.at("gateway") == "203.0.113.9");
	CHECK(answer.at("external_address") == "203.0.113.1");
	poller.answers = false;
	const json::value closed = ask("tcp", 80);
	CHECK(closed.at("verdict") == "dropped_no_poller");
	CHECK(closed.at("why") == "new flows fail closed: the poller does not answer: no such socket");
	CHECK(closed.at("group") == answer.at("group")); // The allowing rule is still reported.
}

TEST_CASE_FIXTURE(Bench, "the flow table is not read for a load balancer")
{
	enforcer.lines = 900'000;
	const auto lines = [&] {
		const json::value status = tree(appliance->node_status());
		return std::string(status.at("checks").as_array().back().at("detail").as_string());
	};
	CHECK(lines().starts_with("0 of "));
	poller.flows.resize(3);
	CHECK(lines().starts_with("6 of "));
	poller.answers = false;
	CHECK(lines().starts_with("6 of ")); // No flows are added.
}
