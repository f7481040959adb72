// Tests with two servers that a follower's client receives the leader's response.
#include "api/http/fake_cluster.h"

#include "api/http/server_fixture.h"

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

// a leads and b follows. Every route is placed on the leader.
struct Pair {
	ServerFixture a, b;
	FakeCluster of_a, of_b;

	explicit Pair(Placement placement = Placement::leader)
	{
		of_a.lead();
		of_b.follow(node_a);
		of_b.peers[node_a] = [this](const PassedRequest &passed) { return a.server->answer(passed); };
		a.options.cluster = &of_a;
		b.options.cluster = &of_b;
		a.placement = b.placement = placement;
		a.start();
		b.start();
	}
	~Pair()
	{
		b.server.reset(); // it may still be forwarding to a
	}
};

constexpr std::string_view token = "Authorization: Bearer t\r\n";

PassedRequest passed(std::string_view method, std::string_view path, Headers headers = {})
{
	PassedRequest request{.method = std::string(method), .request = {}};
	request.request.path = path;
	request.request.headers = std::move(headers);
	return request;
}

} // namespace

TEST_CASE("the leader answers a follower's client, and authenticates it again")
{
	Pair pair;
	TestClient client = pair.b.client();
	const Reply reply = client.ask(get("/api/v1/auth/who", token));
	CHECK(reply.status == 200);
	CHECK(reply.body == "anna@127.0.0.1");
	CHECK(reply.headers.at("x-cluster-index") == "40");
	CHECK(reply.headers.at("x-frame-options") == "DENY"); // once, from the node that was asked
	CHECK(client.ask(post("/api/v1/echo", "{\"a\":1}")).body == "{\"a\":1}");
	CHECK(pair.of_b.passed().size() == 2);
	CHECK(pair.a.server->answer(passed("GET", "/api/v1/auth/who")).status == 401);
}

TEST_CASE("a follower refuses an unauthenticated client without contacting the leader")
{
	Pair pair;
	TestClient client = pair.b.client();
	const Reply reply = client.ask(get("/api/v1/auth/who"));
	CHECK(reply.status == 401);
	CHECK(reply.headers.at("x-cluster-index") == "40");
	CHECK(pair.of_b.passed().empty());
}

TEST_CASE("a follower does not answer a route of the leader from its cache")
{
	Pair pair;
	pair.b.is_cached = true;
	TestClient client = pair.b.client();
	CHECK(client.ask(get("/api/v1/recalled", token)).body == "asked");
	CHECK(client.ask(get("/api/v1/quick")).body == "{}");
	CHECK(pair.of_b.passed().size() == 2);
	Pair own(Placement::here);
	own.b.is_cached = true;
	TestClient near = own.b.client();
	CHECK(near.ask(get("/api/v1/recalled", token)).body == "at hand");
	CHECK(own.of_b.passed().empty());
}

TEST_CASE("the local root of a follower is also root on the leader")
{
	Pair pair;
	TestClient client(pair.b.options.unix_socket);
	CHECK(client.ask(get("/api/v1/local")).body == "local:root@local");
	CHECK(pair.of_b.passed().at(0).request.is_local);
	CHECK(pair.a.server->answer(passed("GET", "/api/v1/local")).status == 404);
}

TEST_CASE("HEAD is forwarded as HEAD, and its response has no body")
{
	Pair pair;
	TestClient client = pair.b.client();
	REQUIRE(client.send("HEAD /api/v1/quick HTTP/1.1\r\nHost: x\r\n\r\n"));
	CHECK(client.reply(true).headers.at("content-length") == "2");
	CHECK(pair.of_b.passed().at(0).request.method == "HEAD");
	CHECK(client.ask(get("/api/v1/quick")).body == "{}");
}

TEST_CASE("a stream of the leader comes through the follower and ends with it")
{
	Pair pair;
	TestClient client = pair.b.client();
	REQUIRE(client.send(get("/api/v1/stream")));
	REQUIRE(client.receive_until("\r\n\r\n"));
	CHECK(client.pending().contains("text/event-stream"));
	CHECK(client.pending().contains("x-cluster-index: 40"));
	pair.a.feed->say("data: 1\n\n");
	CHECK(client.receive_until("data: 1\n\n"));
	pair.a.feed->say("data: 2\n\n", true);
	CHECK(client.receive_until("data: 2\n\n"));
	CHECK(client.receive_until("0\r\n\r\n"));
	pair.a.feed->await_release();
}

TEST_CASE("a client's hop header is neither trusted nor forwarded")
{
	Pair pair;
	TestClient client = pair.b.client();
	CHECK(client.ask(get("/api/v1/quick", "X-Neuwerk-Hop: 3\r\nx-neuwerk-hop: 4\r\n")).status == 200);
	const auto asked = pair.of_b.passed();
	REQUIRE(asked.size() == 1);
	int count = 0;
	for (const auto &[name, value] : asked[0].request.request.headers)
		if (equal_names(name, "x-neuwerk-hop")) {
			CHECK(value == "1");
			count++;
		}
	CHECK(count == 1);
}

TEST_CASE("a member that does not lead refuses a forwarded request")
{
	Pair pair;
	CHECK(pair.b.server->answer(passed("GET", "/api/v1/quick")).status == 508);
	pair.of_b.follow("");
	const Response refused = pair.b.server->answer(passed("GET", "/api/v1/quick"));
	CHECK(refused.status == 503);
	CHECK(pair.of_b.passed().empty());
}

TEST_CASE("a forwarded request gets the same checks as any other")
{
	Pair pair;
	CHECK(pair.a.server->answer(passed("GET", "/api/v1/unknown")).status == 404);
	CHECK(pair.a.server->answer(passed("DELETE", "/api/v1/quick")).status == 405);
	CHECK(pair.a.server->answer(passed("BREW", "/api/v1/quick")).status == 405);
	CHECK(pair.a.server->answer(passed("POST", "/api/v1/guarded", {{"authorization", "x"}})).status ==
	      200);
	PassedRequest large = passed("POST", "/api/v1/echo");
	large.request.body.assign(pair.a.options.limits.body_bytes + 1, ' ');
	CHECK(pair.a.server->answer(large).status == 413);
	for (const char *path : {"/api/v1/unknown", "/api/v1/quick", "/"}) {
		const Response response = pair.a.server->answer(passed("GET", path));
		REQUIRE(!response.headers.empty());
		CHECK(response.headers.back() ==
		      std::pair<std::string, std::string>("x-cluster-index", "40"));
	}
}

TEST_CASE("a member sends its index in every response, even to malformed input; a standalone node does not")
{
	Pair pair(Placement::here);
	TestClient client = pair.b.client();
	for (const char *path : {"/api/v1/quick", "/api/v1/unknown", "/"})
		CHECK(client.ask(get(path)).headers.at("x-cluster-index") == "40");
	CHECK(client.ask("nonsense\r\n\r\n").headers.at("x-cluster-index") == "40");
	ServerFixture alone;
	alone.start();
	CHECK_FALSE(alone.client().ask(get("/api/v1/quick")).headers.contains("x-cluster-index"));
}
