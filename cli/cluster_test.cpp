// What the commands of a cluster send, what they print, and what they leave to neuwerkd.
#include "base/error_codes.h"
#include "nouns.h"
#include "test_world.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

const std::string info =
	R"({"cluster_id":"c1","epoch":2,"self":"10","is_leader":false,"leader":"20","term":7,"last_index":120,)"
	R"("commit_index":119,"applied_index":118,"voter_count":3,"quorum":2,"voters_connected":2,"ha":true,"losses_survived":1,)"
	R"("policy_revision":4,"plan":"remove u30","warnings":["even number of voters"],"removed":["u40"],"nodes":[)"
	R"({"node_id":"20","uuid":"u20","raft_id":"5","endpoint":"10.0.0.2:9600","role":"leader","is_voter":true,)"
	R"("status":"active","connected":true,"heard_ms":3,"clock_offset_ms":12,"last_error":null,"matched_index":120,"lag_entries":0,"dataplane_applied_rev":4,"policy_fault":null,)"
	R"("certificate_expires_at":"2027-01-01T00:00:00Z"},)"
	R"({"node_id":"10","uuid":"u10","raft_id":"6","endpoint":"10.0.0.1:9600","join_endpoint":"10.0.9.1:7001","role":"learner","is_voter":false,)"
	R"("status":"pending","connected":false,"heard_ms":null,"last_error":"refused","matched_index":null,"dataplane_applied_rev":3,"policy_fault":"too large",)"
	R"("lag_entries":null,"certificate_expires_at":null}]})";

} // namespace

TEST_CASE("the cluster is a heading, its faults and a row per node")
{
	TestWorld ctl;
	CHECK(ctl.answer(200, info)({"cluster", "info"}) == 0);
	CHECK(line_of(ctl.requests.back()) == "GET /api/v1/cluster/info");
	CHECK(ctl.out ==
	      "cluster    c1, epoch 2\n"
	      "this node  u10\n"
	      "leader     u20\n"
	      "term       7\n"
	      "index      120, committed 119, applied here 118\n"
	      "quorum     2 needed, 2 of 3 voters connected\n"
	      "ha         yes\n"
	      "survives   the loss of 1 more voter\n"
	      "plan       remove u30\n"
	      "warning    even number of voters\n"
	      "link       u10: refused\n"
	      "policy     u10: too large\n"
	      "removed    u40\n"
	      "\n"
	      "NODE  ROLE     VOTER  STATUS   ENDPOINT       MATCHED  LAG  POLICY REV  CONNECTED  CLOCK  "
	      "CERTIFICATE ENDS      NAME\n"
	      "u20   leader   yes    active   10.0.0.2:9600  120      0             4  yes        12 ms  "
	      "2027-01-01T00:00:00Z  -\n"
	      "u10   learner  no     pending  10.0.0.1:9600  -        -             3  no         -      "
	      "-                     -\n");
	CHECK(ctl.answer(200, info)({"cluster", "info", "-o", "json"}) == 0);
	CHECK(ctl.out.find(R"("last_error": "refused")") != std::string::npos);
}

TEST_CASE("a cluster without a leader or without a third voter says so")
{
	TestWorld ctl;
	ctl.answer(
		200,
		R"({"cluster_id":"c","epoch":1,"self":"1","leader":null,"ha":"read-only-safe","losses_survived":0,)"
		R"("nodes":[]})");
	CHECK(ctl({"cluster", "info"}) == 0);
	CHECK(ctl.out.find("survives   no further loss\n") != std::string::npos);
	CHECK(ctl.out.find("leader     none known\n") != std::string::npos);
	CHECK(ctl.out.find("ha         no: the data is replicated") != std::string::npos);
	CHECK(ctl.answer(503, R"({"error":"cluster membership requires cluster mode"})")(
		      {"cluster", "info"}) == 8);
}

TEST_CASE("a cluster is watched by its stream, and by asking once that has ended")
{
	TestWorld ctl;
	ctl.pauses = 1;
	std::string picture = info;
	std::erase(picture, '\n');
	const std::string event = "data: " + picture + "\n\n";
	ctl.answer(200, event + event + "data: {\"error\":\"read: state.db\"}\n\n")
		.answer(200, info)
		.answer(200, info);
	CHECK(ctl({"cluster", "info", "--watch"}) == 0);
	REQUIRE(ctl.requests.size() == 3);
	CHECK(ctl.requests[0].path == "/api/v1/cluster/info/stream");
	CHECK(ctl.requests[1].path == "/api/v1/cluster/info");
	std::size_t pictures = 0;
	for (std::size_t at = 0; (at = ctl.out.find("this node", at)) != std::string::npos; at++)
		pictures++;
	CHECK(pictures == 4);

	ctl.pauses = 0;
	ctl.answer(404, "{}").answer(200, info); // --cluster-addr has no stream
	CHECK(ctl({"cluster", "info", "--watch"}) == 0);
}

TEST_CASE("preflight tries both listeners of every member, and one that fails is exit code 8")
{
	TestWorld ctl;
	ctl.reachable = {{"10.0.0.2:9600", true},
			 {"10.0.0.2:9601", true},
			 {"10.0.0.1:9600", true},
			 {"10.0.9.1:7001", false}};
	CHECK(ctl.answer(200, info)({"cluster", "preflight"}) == 8);
	CHECK(ctl.out == "ENDPOINT       LISTENER  NODE  STATE      DETAIL\n"
			 "10.0.0.2:9600  cluster   u20   reachable  250 us\n"
			 "10.0.0.2:9601  join      u20   reachable  250 us\n"
			 "10.0.0.1:9600  cluster   u10   reachable  250 us\n"
			 "10.0.9.1:7001  join      u10   FAILS      refused\n");
	CHECK(ctl.error.starts_with("neuwerkctl: preflight: 1 of 4 listeners cannot be reached from here"));
	ctl.reachable = {{"10.0.0.2:9600", true},
			 {"10.0.0.2:7000", true},
			 {"10.0.0.1:9600", true},
			 {"10.0.0.1:7000", true}};
	CHECK(ctl.answer(200, info)({"cluster", "preflight", "--join-port", "7000"}) == 0);
}

TEST_CASE("preflight names the right port where the other listener answers")
{
	TestWorld ctl;
	ctl.reachable = {{"fw1:9599", true}, {"fw1:9600", true}};
	ctl.world.listener_at = [](const std::string &endpoint) {
		return endpoint == "fw1:9600" ? "cluster" : "";
	};
	CHECK(ctl({"cluster", "preflight", "--seed", "fw1:9600"}) == 8);
	CHECK(ctl.out.find("this is the cluster listener; the join listener is the port after it") !=
	      std::string::npos);
}

TEST_CASE("preflight of a seed asks no appliance")
{
	TestWorld ctl;
	ctl.reachable = {{"fw1:9600", true},
			 {"fw1:9601", true},
			 {"[2001:db8::7]:9600", true},
			 {"[2001:db8::7]:9601", true},
			 {"fw1:7000", true}};
	CHECK(ctl({"cluster", "preflight", "--seed", "fw1"}) == 0);
	CHECK(ctl({"cluster", "preflight", "--seed", "[2001:db8::7]:9601"}) == 0);
	CHECK(ctl({"cluster", "preflight", "--seed", "fw1:9601", "--cluster-port", "7000"}) == 0);
	CHECK(ctl.requests.empty());
	for (const char *seed : {"fw1:0", "fw1:x", ":9601", "fw1:65536"})
		CHECK(ctl({"cluster", "preflight", "--seed", seed}) == exit_usage);
	CHECK(ctl({"cluster", "preflight", "--cluster-port", "1"}) == exit_usage);
	CHECK(ctl({"cluster", "preflight", "--seed", "fw1", "--join-port", "1"}) == exit_usage);
}

TEST_CASE("tokens are listed, resealed and dropped by the leader")
{
	TestWorld ctl;
	ctl.answer(200, R"({"tokens":[{"kid":"q3","current":true,"valid":true,"sealed":false}]})");
	CHECK(ctl({"cluster", "token", "list"}) == 0);
	CHECK(line_of(ctl.requests.back()) ==
	      R"(POST /api/v1/cluster/administer/token-list {"argument":""})");
	CHECK(ctl.out == "KID  CURRENT  VALID  SEALED\n"
			 "q3   yes      yes    no\n");
	CHECK(ctl.answer(200, R"({"sealed":["q3","q4"],"kept":[]})")({"cluster", "token", "reseal"}) == 0);
	CHECK(ctl.out == "sealed: q3,q4\nkept: none\n");
	CHECK(ctl.answer(200, R"({"dropped":"q2"})")({"cluster", "token", "drop", "q2"}) == 0);
	CHECK(line_of(ctl.requests.back()) ==
	      R"(POST /api/v1/cluster/administer/token-drop {"argument":"q2"})");
	CHECK(ctl.out == "dropped: q2\nit lets a machine join until you run `neuwerkctl cluster token remove "
			 "q2` on every node\n");
	CHECK(ctl({"cluster", "token", "drop"}) == exit_usage);
	CHECK(ctl.answer(200, R"({"ends":"soon"})")({"cluster", "cert", "renew"}) == 0);
	CHECK(line_of(ctl.requests.back()) ==
	      R"(POST /api/v1/cluster/administer/cert-renew {"argument":""})");
	CHECK(ctl.answer(409, R"({"error":"in use"})")({"cluster", "token", "drop", "q2"}) == 5);
}

TEST_CASE("a rotation of the CA is begun, seen with whom it waits for, and goes on without them")
{
	TestWorld ctl;
	ctl.answer(
		200,
		R"({"authorities":[{"fingerprint":"a1","signs":true,"expires_at":"2030-01-01T00:00:00Z"}],)"
		R"("rotation":null})");
	CHECK(ctl({"cluster", "ca", "show"}) == 0);
	CHECK(line_of(ctl.requests.back()) == R"(POST /api/v1/cluster/administer/ca-show {"argument":""})");
	CHECK(ctl.out == "SHA-256  SIGNS  ENDS\n"
			 "a1       yes    2030-01-01T00:00:00Z\n");
	ctl.answer(200, R"({"authorities":[],"rotation":{"phase":"trust","actor":"alice",)"
			R"("started_at":"2027-01-01T00:00:00Z","missing":["u3"],"without":["u4"]}})");
	CHECK(ctl({"cluster", "ca", "rotate"}) == 0);
	CHECK(line_of(ctl.requests.back()) == R"(POST /api/v1/cluster/administer/ca-rotate {"argument":""})");
	CHECK(ctl.out.ends_with(
		"rotation   since 2027-01-01T00:00:00Z by alice: 1 of 2, every node has to trust the "
		"new CA\n"
		"waits for  u3\n"
		"without    u4, which rejoins with its bootstrap token\n"));
	CHECK(ctl.answer(200, "{}")({"cluster", "ca", "rotate", "--without-missing"}) == 0);
	CHECK(line_of(ctl.requests.back()) ==
	      R"(POST /api/v1/cluster/administer/ca-rotate {"argument":"without-missing"})");
	CHECK(ctl.answer(409, R"({"error":"it can be read"})")({"cluster", "plan", "clear"}) == 5);
	CHECK(ctl.answer(200, R"({"cleared":true})")({"cluster", "plan", "clear"}) == 0);
	CHECK(ctl.out == "cleared\n");
}

TEST_CASE("a member is named by its decimal id or by its UUID, and by nothing else")
{
	TestWorld ctl;
	const std::string uuid = "6f1c2a34-0b5d-4e6f-8a9b-0c1d2e3f4a5b";
	ctl.answer(200, R"({"nodes":[{"uuid":")" + uuid + R"(","name":"gate3","connected":true}]})");
	CHECK(ctl.answer(200, R"({"voters":["1"]})")({"cluster", "members", "remove", uuid}) == 0);
	CHECK(ctl.error.find("the history of gate3 leaves the cluster with it") != std::string::npos);
	CHECK(ctl.requests.back().path == "/api/v1/cluster/members/" + uuid + "/remove");
	CHECK(ctl({"cluster", "members", "remove", "6f1c2a34"}) == exit_usage);
	CHECK(ctl.error.starts_with("neuwerkctl: <node-id> must be a numeric node id, got 6f1c2a34\n"));
	CHECK(ctl({"cluster", "members", "remove"}) == exit_usage);
	CHECK(ctl.error.starts_with("neuwerkctl: members remove requires <node-id>\n"));
	CHECK(ctl({"cluster", "members", "list", "--force"}) == exit_usage);
	CHECK(ctl.error.starts_with("neuwerkctl: --force is only valid for mutating cluster commands\n"));
	CHECK(ctl({"cluster", "voters", "set", "--ids", ","}) == exit_usage);
	CHECK(ctl.error.starts_with("neuwerkctl: --ids must not be empty\n"));
}

TEST_CASE("what only neuwerkd knows of this host, neuwerkd is asked to do")
{
	using List = std::vector<std::string>;
	TestWorld ctl;
	CHECK(ctl({"config", "check"}) == 0);
	CHECK(ctl.neuwerkd_words == List{"config", "check"});
	CHECK(ctl({"config", "explain", "--join", "b:1", "--config", "/c", "--join=c:1"}) == 0);
	CHECK(ctl.neuwerkd_words ==
	      List{"config", "explain", "--config", "/c", "--join", "b:1", "--join", "c:1"});
	CHECK(ctl({"node", "reset-identity", "--node-id-path", "/n"}) == 0);
	CHECK(ctl.neuwerkd_words == List{"node", "reset-identity", "--node-id-path", "/n"});
	CHECK(ctl({"cluster", "token", "create", "--kid", "q3", "--bootstrap-token-path", "/t"}) == 0);
	CHECK(ctl.neuwerkd_words == List{"token", "create", "--kid", "q3", "--bootstrap-token-path", "/t"});
	CHECK(ctl({"cluster", "token", "create"}) == exit_usage);
	CHECK(ctl.targets.empty());
}

TEST_CASE("keys and tokens of a cluster are asked of the node that is named, with this host's certificate")
{
	TestWorld ctl;
	CHECK(ctl.answer(200, R"({"token":"jwt"})")({"auth", "token", "mint", "--sub", "x", "--roles",
						     "admin", "--cluster-addr", "10.0.0.2:9600"}) == 0);
	CHECK(ctl.out == "jwt\n");
	CHECK(line_of(ctl.requests.back()) ==
	      R"(POST /api/v1/local/tokens {"sub":"x","ttl":"1h","roles":["admin"]})");
	CHECK(ctl.targets.back().cluster == "10.0.0.2:9600");
	CHECK(ctl.targets.back().cluster_tls == "/var/lib/neuwerk/cluster/tls");
	CHECK(ctl.targets.back().socket.empty());
	CHECK(ctl.answer(200, "[]")(
		      {"auth", "key", "list", "--cluster-addr=1.2.3.4:5", "--cluster-tls-dir=/t"}) == 0);
	CHECK(ctl.targets.back().cluster_tls == "/t");
	for (const std::string advertised : {"fw1.example.net:9600", "node_2:1", "[2001:db8::7]:9600"}) {
		CAPTURE(advertised);
		CHECK(ctl.answer(200, "[]")({"auth", "key", "list", "--cluster-addr", advertised}) == 0);
		CHECK(ctl.targets.back().cluster == advertised);
	}
	CHECK(ctl({"auth", "key", "list", "--cluster-tls-dir", "/t"}) == exit_usage);
}
