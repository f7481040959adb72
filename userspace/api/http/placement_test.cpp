// Tests which requests are forwarded to the leader, and what happens without a leader.
#include "api/http/placement.h"

#include "api/http/fake_cluster.h"
#include "api/route_fixture.h"
#include "base/text.h"

#include <doctest/doctest.h>

#include <map>

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

// One route of each placement, which answers its own name.
Routes table()
{
	const auto route = [](Method method, std::string_view path, Placement placement) {
		return Route{.method = method,
			     .path = path,
			     .access = Access::open,
			     .reads = Reads::json_body,
			     .placement = placement,
			     .documentation = {},
			     .handle = [path](const Call &call) {
				     return Response{.body = text("here: ", path, " ", call.request.body)};
			     }};
	};
	Routes routes{route(Method::get, "/api/v1/own", Placement::here),
		      route(Method::get, "/api/v1/fresh", Placement::leader),
		      route(Method::put, "/api/v1/fresh", Placement::leader),
		      route(Method::get, "/api/v1/old", Placement::leader_or_stale),
		      route(Method::post, "/api/v1/lost", Placement::leader)};
	routes.back().handle = [](const Call &) { return error_response(503, "not committed"); };
	return routes;
}

struct Node {
	FakeCluster cluster;
	Placing placing{&cluster};
	Router router{table(), {.authenticate = nullptr, .on_auth = nullptr}};

	Head head(std::string_view method, std::string_view target, Headers headers = {})
	{
		PassedRequest request{.method = std::string(method), .request = {}};
		request.request.path = target.substr(0, target.find('?'));
		if (target.contains('?'))
			request.request.query = target.substr(target.find('?') + 1);
		request.request.headers = std::move(headers);
		request.request.body = method == "PUT" ? "{}" : "";
		request.request.peer = "192.0.2.1";
		return head_of(std::move(request));
	}
	Answer to_answer(Response response)
	{
		return {response.status, std::move(response.body), std::move(response.headers),
			std::move(response.content_type)};
	}
	Answer ask(std::string_view method, std::string_view target, Headers headers = {})
	{
		const Head asked = head(method, target, std::move(headers));
		return to_answer(placing.answer(router.decide(router.match(asked), asked), asked));
	}
	Answer ask_as_member(std::string_view method, std::string_view target, Headers headers = {})
	{
		const Head asked = head(method, target, std::move(headers));
		return to_answer(placing.answer_passed(router.decide(router.match(asked), asked), asked));
	}
	// The leader answers with this.
	void answer_as_leader(const Response &response)
	{
		cluster.peers[node_b] = [response](const PassedRequest &) { return response; };
	}
};

std::optional<std::string> find(const Headers &headers, std::string_view name)
{
	for (const auto &[key, value] : headers)
		if (equal_names(key, name))
			return value;
	return std::nullopt;
}

} // namespace

TEST_CASE("a standalone node handles every request and sends no cluster header")
{
	const Node node;
	const Placing alone(nullptr);
	Node asker;
	const Head head = asker.head("GET", "/api/v1/fresh", {{"x-cluster-min-index", "nonsense"}});
	const auto decision = asker.router.decide(asker.router.match(head), head);
	Response response = alone.answer(decision, head);
	alone.stamp(response);
	CHECK(response.status == 200);
	CHECK(response.headers.empty());
	CHECK(alone.answer_passed(decision, head).body == "here: /api/v1/fresh ");
	CHECK(alone.is_here(asker.router.match(head)));
}

TEST_CASE("the leader answers itself, with its applied index")
{
	Node node;
	node.cluster.lead();
	for (const char *path : {"/api/v1/own", "/api/v1/fresh", "/api/v1/old"}) {
		const Answer answer = node.ask("GET", path);
		CHECK(answer.status == 200);
		CHECK(answer.header("x-cluster-index") == "40");
		CHECK(answer.header("x-cluster-stale").empty());
	}
	CHECK(node.cluster.passed().empty());
}

TEST_CASE("a write reports the index after it, and a read the index before it")
{
	Node node;
	node.cluster.lead();
	Routes routes = table();
	for (Route &route : routes)
		route.handle = [&](const Call &) {
			node.cluster.raft.index++;
			return Response{};
		};
	const Router moving(routes, {.authenticate = nullptr, .on_auth = nullptr});
	const Head read = node.head("GET", "/api/v1/fresh"), write = node.head("PUT", "/api/v1/fresh");
	CHECK(find(node.placing.answer(moving.decide(moving.match(read), read), read).headers,
		   "x-cluster-index") == "40");
	CHECK(find(node.placing.answer(moving.decide(moving.match(write), write), write).headers,
		   "x-cluster-index") == "42");
}

TEST_CASE("a follower forwards the whole request and returns the response unchanged")
{
	Node node;
	node.cluster.follow(node_b);
	node.answer_as_leader({.status = 201,
			       .body = "b's",
			       .content_type = "application/yaml",
			       .headers = {{"set-cookie", "k"}, {"x-cluster-index", "41"}}});
	Answer answer = node.ask("PUT", "/api/v1/fresh?message=a%20b",
				 {{"Authorization", "Bearer t"},
				  {"Cookie", "c=1"},
				  {"If-Match", "7"},
				  {"Idempotency-Key", "k1"},
				  {"Host", "a"},
				  {"Content-Length", "2"},
				  {"Connection", "keep-alive, X-Mine"},
				  {"X-Mine", "1"},
				  {"Transfer-Encoding", "chunked"},
				  {"TE", "trailers"},
				  {"Expect", "100-continue"},
				  {"X-Neuwerk-Hop", "7"}});
	CHECK(answer.status == 201);
	CHECK(answer.body == "b's");
	CHECK(answer.content_type == "application/yaml");
	CHECK(answer.headers == Headers{{"set-cookie", "k"}, {"x-cluster-index", "41"}});
	const auto passed = node.cluster.passed();
	REQUIRE(passed.size() == 1);
	CHECK(passed[0].node_id == node_b);
	CHECK(passed[0].request.method == "PUT");
	CHECK_FALSE(passed[0].request.is_local);
	const Request &request = passed[0].request.request;
	CHECK(request.path == "/api/v1/fresh");
	CHECK(request.query == "message=a%20b");
	CHECK(request.body == "{}");
	CHECK(request.peer == "192.0.2.1");
	CHECK(request.headers == Headers{{"Authorization", "Bearer t"},
					 {"Cookie", "c=1"},
					 {"If-Match", "7"},
					 {"Idempotency-Key", "k1"},
					 {"x-neuwerk-hop", "1"}});
}

TEST_CASE("a request for a local route is never forwarded")
{
	Node node;
	node.cluster.follow(node_b);
	CHECK(node.ask("GET", "/api/v1/own").body == "here: /api/v1/own ");
	CHECK(node.cluster.passed().empty());
}

TEST_CASE("without a leader, writes and fresh reads are refused and other reads may be stale")
{
	Node node;
	node.cluster.follow("");
	for (const char *method : {"GET", "PUT"}) {
		const Answer answer = node.ask(method, "/api/v1/fresh");
		CHECK(answer.status == 503);
		CHECK(answer.error() == "leader unknown");
		CHECK(answer.header("x-neuwerk-error") == "no_leader");
		CHECK(answer.header("retry-after") == "1");
	}
	const Answer old = node.ask("GET", "/api/v1/old");
	CHECK(old.status == 200);
	CHECK(old.header("x-cluster-stale") == "true");
	CHECK(old.header("x-cluster-index") == "40");
	CHECK(node.cluster.passed().empty());
}

TEST_CASE("a partitioned leader answers no fresh read, because a new leader may have committed writes")
{
	Node node;
	node.cluster.lead();
	node.cluster.has_majority = false;
	CHECK(node.ask("GET", "/api/v1/fresh").status == 503);
	CHECK(node.ask("GET", "/api/v1/old").header("x-cluster-stale") == "true");
	CHECK(node.ask("GET", "/api/v1/fresh?consistency=local").status == 200);
	CHECK(node.ask("GET", "/api/v1/own").status == 200);
	CHECK(node.ask_as_member("GET", "/api/v1/fresh").status == 503);
}

TEST_CASE("an unreachable leader causes 502, but reads that may be stale still work")
{
	Node node;
	node.cluster.follow(node_b);
	const Answer write = node.ask("PUT", "/api/v1/fresh");
	CHECK(write.status == 502);
	CHECK(write.error() == "node " + node_b + ": no connection");
	CHECK(node.ask("GET", "/api/v1/fresh").status == 502);
	CHECK(node.ask("GET", "/api/v1/old").header("x-cluster-stale") == "true");
	node.answer_as_leader(error_response(504, "no answer within 30 s"));
	CHECK(node.ask("PUT", "/api/v1/fresh").status == 504);
	CHECK(node.ask("GET", "/api/v1/old").header("x-cluster-stale") == "true");
}

TEST_CASE("a former leader is tried once, and then the next leader gets the request")
{
	Node node;
	node.cluster.follow(node_b);
	node.cluster.peers[node_b] = [&](const PassedRequest &) {
		node.cluster.raft.leader = node_c;
		return error_response(passed_twice_status, "");
	};
	node.cluster.peers[node_c] = [](const PassedRequest &) { return Response{.body = "c's"}; };
	CHECK(node.ask("PUT", "/api/v1/fresh").body == "c's");

	node.cluster.follow(node_b); // this time no other leader becomes known
	node.answer_as_leader(error_response(passed_twice_status, ""));
	const Answer refused = node.ask("PUT", "/api/v1/fresh");
	CHECK(refused.status == 503);
	CHECK(refused.header("retry-after") == "1");
	CHECK(node.ask("GET", "/api/v1/old").header("x-cluster-stale") == "true");

	node.cluster.peers[node_b] = [&](const PassedRequest &) {
		node.cluster.lead();
		return error_response(passed_twice_status, "");
	};
	CHECK(node.ask("PUT", "/api/v1/fresh").body == "here: /api/v1/fresh {}");
}

TEST_CASE("during a leadership change a request waits for the next leader, unless it may be stale")
{
	Node node;
	std::vector<std::string> waited_after;
	node.cluster.elected = [&](const std::string &last) {
		waited_after.push_back(last);
		node.cluster.raft.leader = node_c;
		return node.cluster.raft;
	};
	node.cluster.peers[node_c] = [](const PassedRequest &) { return Response{.body = "c's"}; };
	node.answer_as_leader(error_response(passed_twice_status, ""));
	for (const char *method : {"GET", "PUT"}) {
		node.cluster.follow("");
		CHECK(node.ask(method, "/api/v1/fresh").body == "c's");
		node.cluster.follow(node_b); // which has transferred the leadership
		CHECK(node.ask(method, "/api/v1/fresh").body == "c's");
		node.cluster.follow("");
		CHECK(node.ask_as_member(method, "/api/v1/fresh").status == passed_twice_status);
	}
	CHECK(waited_after == std::vector<std::string>{"", node_b, "", "", node_b, ""});
	node.cluster.follow("");
	CHECK(node.ask("GET", "/api/v1/old").header("x-cluster-stale") == "true");
	CHECK(node.ask_as_member("GET", "/api/v1/old").header("x-cluster-stale") == "true");
	CHECK(waited_after.size() == 6);

	node.cluster.elected = [&](const std::string &) {
		node.cluster.lead();
		return node.cluster.raft;
	};
	CHECK(node.ask("PUT", "/api/v1/fresh").status == 200);
	node.cluster.follow("");
	CHECK(node.ask_as_member("PUT", "/api/v1/fresh").status == 200);
}

TEST_CASE("a write with an unknown outcome is retried at the next leader if it has an idempotency key")
{
	Node node;
	const auto lose = [&](int status) {
		node.cluster.follow(node_b);
		node.cluster.peers[node_b] = [&node, status](const PassedRequest &) -> Result<Response> {
			node.cluster.raft.leader = node_c;
			if (status == 0)
				return fail(ErrorKind::unavailable, "it was killed");
			return error_response(status, "");
		};
	};
	node.cluster.peers[node_c] = [](const PassedRequest &) { return Response{.body = "c's"}; };
	for (const int status : {0, 502, 503, 504}) {
		lose(status);
		CHECK(node.ask("PUT", "/api/v1/fresh", {{"Idempotency-Key", "k"}}).body == "c's");
		lose(status); // a key that is not forwarded does not prevent a duplicate
		CHECK(node.ask("PUT", "/api/v1/fresh",
			       {{"Idempotency-Key", "k"}, {"Connection", "close, idempotency-key"}})
			      .status == (status == 0 ? 502 : status));
		lose(status);
		CHECK(node.ask("PUT", "/api/v1/fresh").status == (status == 0 ? 502 : status));
		lose(status);
		CHECK(node.ask("GET", "/api/v1/fresh").body == "c's");
	}
	lose(409);
	CHECK(node.ask("PUT", "/api/v1/fresh", {{"Idempotency-Key", "k"}}).status == 409);
}

TEST_CASE("only reads and writes with a key are forwarded as retryable")
{
	Node node;
	node.cluster.follow(node_b);
	node.cluster.peers[node_b] = [](const PassedRequest &passed) {
		return Response{.body = passed.is_retryable ? "retryable" : "once"};
	};
	CHECK(node.ask("GET", "/api/v1/fresh").body == "retryable");
	CHECK(node.ask("PUT", "/api/v1/fresh", {{"Idempotency-Key", "k"}}).body == "retryable");
	CHECK(node.ask("PUT", "/api/v1/fresh").body == "once");
}

TEST_CASE("any request that an unreachable leader had not accepted goes to the next leader")
{
	Node node;
	node.cluster.follow(node_b);
	node.cluster.peers[node_b] = [&](const PassedRequest &) -> Result<Response> {
		node.cluster.raft.leader = node_c;
		return fail(ErrorKind::conflict, "it did nothing");
	};
	node.cluster.peers[node_c] = [](const PassedRequest &) { return Response{.body = "c's"}; };
	CHECK(node.ask("PUT", "/api/v1/fresh").body == "c's");

	node.cluster.follow(node_b); // this time no other leader becomes known
	node.cluster.peers[node_b] = [&](const PassedRequest &) -> Result<Response> {
		return fail(ErrorKind::conflict, "it did nothing");
	};
	const Answer refused = node.ask("PUT", "/api/v1/fresh");
	CHECK(refused.status == 503);
	CHECK(refused.header("retry-after") == "1");
}

TEST_CASE("a node that loses the leadership during an idempotent request forwards it")
{
	Node node;
	node.cluster.peers[node_b] = [](const PassedRequest &) { return Response{.body = "b's"}; };
	int status = 0;
	Routes routes = table();
	for (Route &route : routes)
		route.handle = [&](const Call &) {
			node.cluster.follow(node_b);
			return error_response(status, "");
		};
	const Router losing(routes, {.authenticate = nullptr, .on_auth = nullptr});
	const auto ask = [&](std::string_view method, Headers headers, bool is_passed = false) {
		node.cluster.lead();
		const Head head = node.head(method, "/api/v1/fresh", std::move(headers));
		const auto decision = losing.decide(losing.match(head), head);
		return node.to_answer(is_passed ? node.placing.answer_passed(decision, head)
						: node.placing.answer(decision, head));
	};
	for (const int each : {503, 507}) { // 507: its disk is full, the next one's is not
		status = each;
		CHECK(ask("PUT", {{"Idempotency-Key", "k"}}).body == "b's");
		CHECK(ask("GET", {}).body == "b's");
		const Answer unknown = ask("PUT", {});
		CHECK(unknown.status == 503);
		CHECK(unknown.header("retry-after") == "1");
		CHECK(ask("PUT", {{"Idempotency-Key", "k"}}, true).status ==
		      503); // the forwarding node retries it
	}
	status = 409;
	CHECK(ask("PUT", {{"Idempotency-Key", "k"}}).status == 409);
}

TEST_CASE("with forwarding off, the client receives the leader's address")
{
	FakeCluster cluster;
	const Placing placing(&cluster, 1, false);
	Node node; // its routes and heads
	const auto ask = [&](std::string_view method, std::string_view target) {
		const Head head = node.head(method, target);
		return node.to_answer(
			placing.answer(node.router.decide(node.router.match(head), head), head));
	};
	cluster.follow(node_b);
	cluster.peers[node_b] = [](const PassedRequest &) { return Response{.body = "b's"}; };
	for (const char *method : {"GET", "PUT"}) {
		const Answer answer = ask(method, "/api/v1/fresh");
		CHECK(answer.status == 421);
		CHECK(answer.error() == "api.routing is off: ask the leader, https://10.0.0.b:8443");
		CHECK(answer.header("x-cluster-leader") == "https://10.0.0.b:8443");
	}
	CHECK(ask("GET", "/api/v1/own").status == 200);
	CHECK(ask("GET", "/api/v1/old?consistency=local").status == 200);
	CHECK(cluster.passed().empty());
	cluster.peers.clear();
	CHECK(ask("PUT", "/api/v1/fresh").status == 502);
	CHECK(ask("GET", "/api/v1/old").header("x-cluster-stale") == "true");
	cluster.follow("");
	CHECK(ask("PUT", "/api/v1/fresh").status == 503);
	cluster.lead();
	CHECK(ask("PUT", "/api/v1/fresh").status == 200);
}

TEST_CASE("a forwarding loop ends after two attempts")
{
	Node node;
	node.cluster.follow(node_b);
	node.cluster.peers[node_b] = [&](const PassedRequest &) {
		node.cluster.raft.leader = node_c;
		return error_response(passed_twice_status, "");
	};
	node.cluster.peers[node_c] = [&](const PassedRequest &) {
		node.cluster.raft.leader = node_b;
		return error_response(passed_twice_status, "");
	};
	CHECK(node.ask("PUT", "/api/v1/fresh").status == 503);
	CHECK(node.cluster.passed().size() == pass_attempt_count);
}

TEST_CASE("a forwarded request is never forwarded again, regardless of its headers")
{
	Node node;
	node.cluster.follow(node_b);
	node.answer_as_leader({.body = "b's"});
	CHECK(node.ask_as_member("PUT", "/api/v1/fresh").status == 508);
	CHECK(node.ask_as_member("GET", "/api/v1/old").status == 508);
	CHECK(node.ask_as_member("GET", "/api/v1/own").status == 200);
	node.cluster.follow("");
	CHECK(node.ask_as_member("PUT", "/api/v1/fresh").status == 503);
	CHECK(node.ask_as_member("PUT", "/api/v1/fresh").header("retry-after") == "1");
	CHECK(node.ask_as_member("GET", "/api/v1/old").header("x-cluster-stale") == "true");
	CHECK(node.cluster.passed().empty());
	node.cluster.lead();
	CHECK(node.ask_as_member("PUT", "/api/v1/fresh").status == 200);
	// The header has no effect when a client sends it.
	node.cluster.follow(node_b);
	CHECK(node.ask("PUT", "/api/v1/fresh", {{"X-Neuwerk-Hop", "1"}}).body == "b's");
}

TEST_CASE("consistency=local is answered here, for GETs alone")
{
	Node node;
	node.cluster.follow(node_b);
	node.answer_as_leader({.body = "b's"});
	CHECK(node.ask("GET", "/api/v1/fresh?consistency=local").body == "here: /api/v1/fresh ");
	CHECK(node.ask("HEAD", "/api/v1/fresh?consistency=local").body == "here: /api/v1/fresh ");
	CHECK(node.ask("GET", "/api/v1/fresh?consistency=leader").body == "b's");
	CHECK(node.ask("PUT", "/api/v1/fresh?consistency=local").body == "b's");
	const Answer refused = node.ask("GET", "/api/v1/fresh?consistency=maybe");
	CHECK(refused.status == 400);
	CHECK(refused.error() == "consistency: 'maybe' is neither leader nor local");
	node.cluster.follow("");
	CHECK(node.ask("GET", "/api/v1/fresh?consistency=local").status == 200);
}

TEST_CASE("a request with X-Cluster-Min-Index waits locally, and then goes to the leader")
{
	Node node;
	node.cluster.follow(node_b);
	node.answer_as_leader({.body = "b's"});
	const auto at_least = [](std::string index) { return Headers{{"X-Cluster-Min-Index", index}}; };
	CHECK(node.ask("GET", "/api/v1/old", at_least("40")).body == "here: /api/v1/old ");
	CHECK(node.ask("GET", "/api/v1/old", at_least("41")).body == "b's");
	CHECK(node.ask("GET", "/api/v1/fresh", at_least("40")).body == "b's");
	CHECK(node.ask("GET", "/api/v1/old", at_least("-1")).error() ==
	      "X-Cluster-Min-Index: '-1' is not an index");
	CHECK(node.ask("GET", "/api/v1/old?consistency=local", at_least("41")).error() ==
	      "index 41 is not applied on this node, which is at 40");
	node.cluster.follow("");
	CHECK(node.ask("GET", "/api/v1/old", at_least("41")).status == 503); // a stale answer is not allowed
	node.cluster.lead();
	CHECK(node.ask("GET", "/api/v1/fresh", at_least("40")).status == 200);
	CHECK(node.ask("GET", "/api/v1/fresh", at_least("41")).status == 503);
	CHECK(node.ask_as_member("GET", "/api/v1/fresh", at_least("41")).header("retry-after") == "1");
}

TEST_CASE("a write that its leader could not commit may be tried again later")
{
	Node node;
	node.cluster.lead();
	const Answer answer = node.ask("POST", "/api/v1/lost");
	CHECK(answer.status == 503);
	CHECK(answer.header("retry-after") == "1");
}

TEST_CASE("a leader that does not answer holds a bounded number of workers")
{
	FakeCluster cluster;
	cluster.follow(node_b);
	const Placing placing(&cluster, 1);
	Node node; // its routes and heads
	const Head write = node.head("PUT", "/api/v1/fresh");
	const auto ask = [&] {
		return placing.answer(node.router.decide(node.router.match(write), write), write);
	};
	Response inner;
	cluster.peers[node_b] = [&](const PassedRequest &) {
		if (cluster.passed().size() == 1)
			inner = ask(); // while the outer request is in progress
		return Response{.body = "b's"};
	};
	CHECK(ask().body == "b's");
	CHECK(inner.status == 503);
	CHECK(find(inner.headers, "retry-after") == "1");
	CHECK(ask().body == "b's"); // its slot is free again
	CHECK(Placing::pass_limit_of(64) == 48);
	CHECK(Placing::pass_limit_of(1) == 1);
}
