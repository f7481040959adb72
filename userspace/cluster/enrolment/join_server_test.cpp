// Tests every rule of join_server.h, and that a refusal leaves the store unchanged.
#include "cluster/enrolment/join_server.h"

#include "base/text.h"
#include "cluster/enrolment/enrolment_fixture.h"

using namespace neuwerk;
using namespace neuwerk::cluster;
using namespace std::chrono_literals;

namespace {

// Recomputes the HMAC of a modified request.
JoinRequest resigned(JoinRequest request, const BootstrapToken &token = test_token())
{
	request.psk_hmac = request_hmac(token.secret, join_message_of(request));
	return request;
}

} // namespace

TEST_CASE("a joiner with the token gets a certificate, a pending ticket and a copy of the root key at once")
{
	TestCluster cluster;
	const Joiner joiner = cluster.joiner();
	const auto attempt = cluster.attempt(joiner);
	const auto answer = cluster.server->answer(attempt.request(), "192.0.2.2", cluster.now);
	REQUIRE(answer);
	const auto enrolment = attempt.finish(joiner, *answer, cluster.now.unix_ms);
	REQUIRE(enrolment);

	CHECK(enrolment->cluster_id == cluster.founding->cluster_id);
	CHECK(enrolment->raft_id == raft_id_of(enrolment->cluster_id, joiner.node_id, joiner.incarnation));
	REQUIRE(enrolment->members.size() == 1);
	CHECK(enrolment->members[0].node_id == cluster.seed_id);
	CHECK(enrolment->members[0].endpoint == "192.0.2.1:9600");
	CHECK(enrolment->members[0].raft_id == cluster.founding->raft_id);

	CHECK(cluster.records->write_count == 1);
	const auto node = cluster.node(joiner.node_id);
	CHECK(node.status == NodeStatus::pending);
	CHECK(node.raft_id == enrolment->raft_id);
	CHECK(node.endpoint == joiner.endpoint);
	CHECK(node.kid == "k1");
	const auto facts = crypto::certificate_facts(enrolment->tls.certificate_pem).value();
	CHECK(node.serial == facts.serial);
	CHECK(facts.leaf.names == std::vector<std::string>{"192.0.2.2"});
	CHECK(facts.leaf.uris == std::vector<std::string>{"urn:neuwerk:node:" + joiner.node_id});
	CHECK(facts.leaf.validity.until_s == test_now_ms / 1000 + node_certificate_life_s);
	const auto root = root_key_of_node(joiner.node_id, joiner.key_pem,
					   cluster.records->value(text(key::node_root_keys, joiner.node_id)));
	REQUIRE(root);
	CHECK(root->bytes() == cluster.founding->root.bytes());
	REQUIRE(cluster.events.size() == 1);
	CHECK(cluster.events[0].kind == JoinEvent::Kind::joined);
	CHECK(check_enrolled(enrolment->tls, joiner.node_id, joiner.incarnation, test_now_ms / 1000));
}

TEST_CASE("the join reply lists pending voters, because one of them may be the leader")
{
	TestCluster cluster;
	const Joiner pending = cluster.joiner();
	REQUIRE(cluster.join(pending));
	Joiner next = cluster.joiner();
	next.endpoint = "192.0.2.3:9600";
	const auto attempt = cluster.attempt(next);
	const auto answer = cluster.server->answer(attempt.request(), "192.0.2.3", cluster.now).value();
	const auto enrolment = attempt.finish(next, answer, cluster.now.unix_ms).value();
	CHECK(enrolment.members.back().node_id == pending.node_id);
}

TEST_CASE("a data plane is active at once and gets no copy of the root key")
{
	TestCluster cluster;
	const Joiner joiner = cluster.joiner(Role::data_plane);
	REQUIRE(cluster.join(joiner));
	CHECK(cluster.node(joiner.node_id).status == NodeStatus::active);
	CHECK(cluster.records->value(text(key::node_root_keys, joiner.node_id)).empty());
}

TEST_CASE("an unknown kid, a token outside its validity and a wrong secret get the same error text")
{
	TestCluster cluster;
	Joiner unknown = cluster.joiner();
	unknown.token.kid = "k2";
	Joiner wrong = cluster.joiner();
	wrong.token.secret = std::string(32, 'w');
	const Joiner late = cluster.joiner();

	std::vector<JoinRefusal> refusals;
	refusals.push_back(cluster.join(unknown).error());
	refusals.push_back(cluster.join(wrong).error());
	cluster.tokens.tokens[0].valid_until_ms = test_now_ms - 1;
	refusals.push_back(cluster.join(late).error());
	cluster.tokens.tokens[0].valid_until_ms.reset();
	cluster.tokens.tokens[0].valid_from_ms = test_now_ms + 1;
	refusals.push_back(cluster.join(late).error());

	for (const auto &refusal : refusals) {
		CHECK(refusal.status == JoinStatus::unauthenticated);
		CHECK(refusal.what == refusals[0].what);
	}
	REQUIRE(cluster.events.size() == 4);
	CHECK(cluster.events[0].detail == "unknown kid");
	CHECK(cluster.events[1].detail == "wrong HMAC: another secret");
	CHECK(cluster.events[2].detail == "token not valid now");
	CHECK(cluster.events[3].source == "192.0.2.2");
	CHECK(cluster.records->write_count == 0);
}

TEST_CASE("a token is valid up to and including both of its ends")
{
	TestCluster cluster;
	cluster.tokens.tokens[0].valid_from_ms = test_now_ms;
	cluster.tokens.tokens[0].valid_until_ms = test_now_ms;
	CHECK(cluster.join(cluster.joiner()));
}

TEST_CASE("a join that is sent again byte for byte is refused, also by the next leader")
{
	TestCluster cluster;
	const Joiner joiner = cluster.joiner();
	const JoinRequest request = cluster.attempt(joiner).request();
	REQUIRE(cluster.server->answer(request, "192.0.2.2", cluster.now));
	const std::string serial = cluster.node(joiner.node_id).serial;

	const auto again = cluster.server->answer(request, "192.0.2.2", cluster.now);
	REQUIRE_FALSE(again);
	CHECK(again.error().status == JoinStatus::unauthenticated);
	cluster.restart();
	const auto elsewhere = cluster.server->answer(request, "192.0.2.2", cluster.now);
	REQUIRE_FALSE(elsewhere);
	CHECK(elsewhere.error().status == JoinStatus::unauthenticated);
	cluster.restart();
	cluster.pass(301s);
	const auto later = cluster.server->answer(request, "192.0.2.2", cluster.now);
	REQUIRE_FALSE(later);
	CHECK(later.error().status == JoinStatus::failed_precondition);
	CHECK(cluster.node(joiner.node_id).serial == serial);
	CHECK(cluster.records->write_count == 1);
}

TEST_CASE("a nonce outlives the sweep of its own transaction, also when the Store's clock is behind")
{
	TestCluster cluster;
	cluster.records->now_ms = test_now_ms - 3'600'000;
	const JoinRequest request = cluster.attempt(TestCluster::joiner()).request();
	REQUIRE(cluster.server->answer(request, "192.0.2.2", cluster.now));
	cluster.restart();
	CHECK(cluster.server->answer(request, "192.0.2.2", cluster.now).error().status ==
	      JoinStatus::unauthenticated);
}

TEST_CASE("a refused request cannot be replayed either")
{
	TestCluster cluster;
	cluster.tokens.tokens[0].roles = {Role::relay};
	const JoinRequest request = cluster.attempt(TestCluster::joiner()).request();
	CHECK(cluster.server->answer(request, "a", cluster.now).error().status ==
	      JoinStatus::permission_denied);
	cluster.tokens.tokens[0].roles.clear();
	CHECK(cluster.server->answer(request, "a", cluster.now).error().status ==
	      JoinStatus::unauthenticated);
}

TEST_CASE("every field of a request is covered by its HMAC")
{
	TestCluster cluster;
	const JoinRequest good = cluster.attempt(cluster.joiner()).request();
	const std::pair<const char *, std::function<void(JoinRequest &)>> changes[] = {
		{"node_id", [](auto &r) { r.node_id = crypto::random_uuid(); }},
		{"endpoint", [](auto &r) { r.endpoint = "192.0.2.3:9600"; }},
		{"csr", [&](auto &r) { r.csr = cluster.attempt(cluster.joiner()).request().csr; }},
		{"nonce", [](auto &r) { r.nonce = crypto::random_bytes(join_nonce_bytes); }},
		{"role", [](auto &r) { r.role = "data_plane"; }},
		{"feature_level", [](auto &r) { r.feature_level++; }},
		{"instance_id", [](auto &r) { r.instance_id = crypto::random_uuid(); }},
		{"incarnation", [](auto &r) { r.incarnation++; }},
		{"client_x25519",
		 [](auto &r) { r.client_x25519 = crypto::generate_agreement_key().public_key; }},
		{"timestamp_ms", [](auto &r) { r.timestamp_ms++; }},
		{"psk_hmac", [](auto &r) { r.psk_hmac[0] ^= 1; }},
	};
	for (const auto &[name, change] : changes) {
		CAPTURE(name);
		JoinRequest changed = good;
		change(changed);
		const auto answer = cluster.server->answer(changed, text("192.0.2.", name), cluster.now);
		REQUIRE_FALSE(answer);
		CHECK(answer.error().status == JoinStatus::unauthenticated);
	}
	CHECK(cluster.server->answer(good, "192.0.2.2", cluster.now));
}

TEST_CASE("a malformed field is invalid_argument, and the answer names it")
{
	TestCluster cluster;
	const std::pair<const char *, std::function<void(JoinRequest &)>> changes[] = {
		{"node_id", [](auto &r) { r.node_id = "not a uuid"; }},
		{"node_id", [](auto &r) { r.node_id = "67e55044-10b1-126f-9247-bb680e5fe0c8"; }}, // version 1
		{"endpoint", [](auto &r) { r.endpoint = "192.0.2.2"; }},
		{"endpoint", [](auto &r) { r.endpoint = "0.0.0.0:9600"; }},
		{"endpoint", [](auto &r) { r.endpoint = "192.0.2.256:9600"; }},
		{"endpoint", [](auto &r) { r.endpoint = std::string(400, 'x') + ":1"; }},
		{"kid", [](auto &r) { r.kid.clear(); }},
		{"kid", [](auto &r) { r.kid = std::string(kid_limit_bytes + 1, 'k'); }},
		{"nonce", [](auto &r) { r.nonce += 'x'; }},
		{"psk_hmac", [](auto &r) { r.psk_hmac.clear(); }},
		{"role", [](auto &r) { r.role = "king"; }},
		{"instance_id", [](auto &r) { r.instance_id.clear(); }},
		{"incarnation", [](auto &r) { r.incarnation = 0; }},
		{"client_x25519", [](auto &r) { r.client_x25519.pop_back(); }},
		{"csr", [](auto &r) { r.csr.clear(); }},
	};
	int source = 0;
	for (const auto &[name, change] : changes) {
		CAPTURE(name);
		JoinRequest changed = cluster.attempt(cluster.joiner()).request();
		change(changed);
		const auto answer = cluster.server->answer(changed, text("192.0.2.", source++), cluster.now);
		REQUIRE_FALSE(answer);
		CHECK(answer.error().status == JoinStatus::invalid_argument);
		CHECK(answer.error().what.find(text("join request: ", name, ": ")) == 0);
	}
	CHECK(cluster.records->write_count == 0);
}

TEST_CASE("a signed request with a client key of small order is refused and leaves nothing behind")
{
	TestCluster cluster;
	JoinRequest request = cluster.attempt(cluster.joiner()).request();
	request.client_x25519 = std::string(32, '\0');
	const auto answer = cluster.server->answer(resigned(request), "192.0.2.2", cluster.now);
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::invalid_argument);
	CHECK(cluster.records->write_count == 0);
}

TEST_CASE("a request of another version is a failed precondition that names the supported version")
{
	TestCluster cluster;
	JoinRequest request = cluster.attempt(cluster.joiner()).request();
	request.version = 1;
	const auto answer = cluster.server->answer(resigned(request), "192.0.2.2", cluster.now);
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::failed_precondition);
	CHECK(answer.error().what.contains("speaks version 2"));
}

TEST_CASE("a node below the cluster's feature level may not join")
{
	TestCluster cluster;
	REQUIRE(cluster.records->write(
		{{state::put(std::string(key::feature_level), std::to_string(feature_level + 1))}, "test"}));
	const auto answer = cluster.join(cluster.joiner());
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::failed_precondition);

	JoinRequest newer = cluster.attempt(cluster.joiner()).request();
	newer.feature_level = feature_level + 1;
	CHECK(cluster.server->answer(resigned(newer), "192.0.2.2", cluster.now));
}

TEST_CASE("clocks may differ by five minutes; a clock that was never set is not checked")
{
	TestCluster cluster;
	const auto with_timestamp = [&](std::int64_t timestamp_ms) {
		JoinRequest request = cluster.attempt(cluster.joiner()).request();
		request.timestamp_ms = timestamp_ms;
		return cluster.server->answer(resigned(request), "192.0.2.2", cluster.now);
	};
	CHECK(with_timestamp(test_now_ms + clock_window_ms));
	CHECK(with_timestamp(test_now_ms - clock_window_ms));
	for (const std::int64_t off_ms : {clock_window_ms + 1, -clock_window_ms - 1}) {
		const auto answer = with_timestamp(test_now_ms + off_ms);
		REQUIRE_FALSE(answer);
		CHECK(answer.error().status == JoinStatus::failed_precondition);
		CHECK(answer.error().what.contains("clocks differ by"));
	}
	CHECK(with_timestamp(1'000));
	cluster.now.unix_ms = 2'000;
	CHECK(with_timestamp(test_now_ms));
}

TEST_CASE("a leader whose clock is a day behind checks tokens and joiners against the members' time")
{
	constexpr std::int64_t day_ms = 86'400'000;
	TestCluster cluster;
	const JoinRequest honest = cluster.attempt(cluster.joiner()).request();
	const JoinRequest next = cluster.attempt(cluster.joiner()).request();
	cluster.now.unix_ms = cluster.records->now_ms = test_now_ms - day_ms;
	cluster.now.correction_ms = day_ms;
	auto &token = cluster.tokens.tokens[0];
	token.valid_until_ms = test_now_ms - 1;
	const auto late = cluster.server->answer(honest, "a", cluster.now);
	REQUIRE_FALSE(late);
	CHECK(late.error().status == JoinStatus::unauthenticated);
	token.valid_until_ms = test_now_ms;
	CHECK(cluster.server->answer(honest, "a", cluster.now));
	// The records carry the leader's time, so the next join sweeps no nonce that is still needed.
	CHECK(cluster.server->answer(next, "a", cluster.now));
	cluster.restart();
	CHECK(cluster.server->answer(honest, "a", cluster.now).error().status == JoinStatus::unauthenticated);
}

TEST_CASE("a new leader whose clock is ahead sweeps no nonce that is still needed")
{
	constexpr std::int64_t hour_ms = 3'600'000;
	TestCluster cluster;
	const JoinRequest honest = cluster.attempt(cluster.joiner()).request();
	const JoinRequest next = cluster.attempt(cluster.joiner()).request();
	REQUIRE(cluster.server->answer(honest, "a", cluster.now));
	cluster.restart();
	cluster.now.unix_ms = cluster.records->now_ms = test_now_ms + hour_ms;
	cluster.now.correction_ms = -hour_ms;
	REQUIRE(cluster.server->answer(next, "a", cluster.now));
	CHECK(cluster.server->answer(honest, "a", cluster.now).error().status == JoinStatus::unauthenticated);
}

TEST_CASE("a leader whose clock would date certificates into the future refuses joins, and says why")
{
	constexpr std::int64_t three_days_ms = std::int64_t{3} * 86'400'000;
	TestCluster cluster;
	const JoinRequest request = cluster.attempt(cluster.joiner()).request();
	cluster.now.unix_ms = test_now_ms + three_days_ms;
	cluster.now.correction_ms = -three_days_ms;
	cluster.now.ahead_ms = {-three_days_ms, -three_days_ms};
	const auto answer = cluster.server->answer(request, "a", cluster.now);
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::failed_precondition);
	CHECK(answer.error().what ==
	      "the leader's clock is 259200 s ahead of the other members', who would not take its "
	      "certificates: set the one that is wrong");
	CHECK(cluster.records->write_count == 0);
}

TEST_CASE("a token enrols only the roles and as many nodes as it says")
{
	TestCluster cluster;
	cluster.tokens.tokens[0].roles = {Role::data_plane};
	cluster.tokens.tokens[1].max_uses = 2;
	const auto voter = cluster.join(cluster.joiner());
	REQUIRE_FALSE(voter);
	CHECK(voter.error().status == JoinStatus::permission_denied);

	const Joiner first = cluster.joiner(Role::data_plane);
	CHECK(cluster.join(first));
	CHECK(cluster.join(first)); // the same process asks again: its answer was lost
	CHECK(cluster.join(cluster.joiner(Role::data_plane)));
	const auto third = cluster.join(cluster.joiner(Role::data_plane));
	REQUIRE_FALSE(third);
	CHECK(third.error().status == JoinStatus::permission_denied);
	CHECK(third.error().what == "token 'planes' is used up: max_uses is 2");
}

TEST_CASE("a CSR may name the endpoint and what is allowed, nothing else and nothing less")
{
	TestCluster cluster;
	const auto with_names = [&](const std::vector<std::string> &names, const std::string &source) {
		const Joiner joiner = cluster.joiner();
		JoinRequest request = cluster.attempt(joiner).request();
		request.csr = crypto::create_request(joiner.key_pem, names).value();
		return cluster.server->answer(resigned(request), source, cluster.now);
	};
	CHECK(with_names({"192.0.2.2"}, "a"));
	CHECK(with_names({"192.0.2.2", "FW.example.net"}, "b"));
	for (const auto &names : {std::vector<std::string>{},
				  {"192.0.2.1"},
				  {"192.0.2.2", "192.0.2.1"},
				  {"192.0.2.2", "evil.example.net"},
				  {"fw.example.net"}}) {
		const auto answer = with_names(names, "c");
		REQUIRE_FALSE(answer);
		CHECK(answer.error().status == JoinStatus::invalid_argument);
	}
	JoinRequest altered = cluster.attempt(cluster.joiner()).request();
	altered.csr.back() = static_cast<char>(altered.csr.back() ^ 1);
	const auto answer = cluster.server->answer(resigned(altered), "d", cluster.now);
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::invalid_argument);
}

TEST_CASE("IPv6 and names are compared in one spelling")
{
	TestCluster cluster;
	Joiner six = cluster.joiner();
	six.endpoint = "[2001:DB8:0::7]:9600";
	CHECK(cluster.join(six));
	Joiner named = cluster.joiner();
	named.endpoint = "FW7.Example.NET:9600";
	CHECK(cluster.join(named));
}

TEST_CASE("a node id that is alive elsewhere is refused, whatever key comes with it, and raises the alarm")
{
	TestCluster cluster;
	const Joiner original = cluster.joiner();
	REQUIRE(cluster.join(original));
	cluster.activate(original.node_id);
	cluster.alive = {original.node_id};
	const auto before = to_json(cluster.node(original.node_id));

	Joiner clone = original; // the whole disk was copied
	clone.instance_id = crypto::random_uuid();
	clone.endpoint = "192.0.2.3:9600";
	const auto answer = cluster.join(clone);
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::already_exists);
	CHECK(answer.error().what.contains("192.0.2.2:9600"));
	CHECK(cluster.events.back().kind == JoinEvent::Kind::duplicate_node_id);
	CHECK(cluster.events.back().endpoint == "192.0.2.3:9600");
	CHECK(to_json(cluster.node(original.node_id)) == before);
}

TEST_CASE("a dead node comes back with its key, not with another")
{
	TestCluster cluster;
	const Joiner original = cluster.joiner();
	REQUIRE(cluster.join(original));
	cluster.activate(original.node_id);

	Joiner stranger = original;
	stranger.endpoint = "192.0.2.3:9600";
	stranger.instance_id = crypto::random_uuid();
	stranger.key_pem = crypto::generate_private_key(crypto::KeyType::p256);
	const auto refused = cluster.join(stranger);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().status == JoinStatus::already_exists);

	Joiner restarted = original;
	restarted.instance_id = crypto::random_uuid();
	REQUIRE(cluster.join(restarted));
	CHECK(cluster.node(original.node_id).status == NodeStatus::active);
	CHECK(cluster.node(original.node_id).replaces_raft_ids.empty());
}

TEST_CASE("a node that lost its store joins under a new raft id that replaces the old one")
{
	TestCluster cluster;
	const Joiner original = cluster.joiner();
	REQUIRE(cluster.join(original));
	cluster.activate(original.node_id);
	const std::uint64_t old_raft_id = cluster.node(original.node_id).raft_id;

	Joiner wiped = original;
	wiped.instance_id = crypto::random_uuid();
	wiped.incarnation = 8;
	REQUIRE(cluster.join(wiped));
	const auto node = cluster.node(original.node_id);
	CHECK(node.status == NodeStatus::pending);
	CHECK(node.raft_id != old_raft_id);
	CHECK(node.replaces_raft_ids == std::vector{old_raft_id});

	cluster.activate(original.node_id);
	CHECK(cluster.records->records.contains(retired_key(old_raft_id)));
	Joiner former = original;
	former.instance_id = crypto::random_uuid();
	const auto answer = cluster.join(former);
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::forgotten);
}

TEST_CASE("an unused ticket goes to the next request, and the earlier certificate is revoked")
{
	TestCluster cluster;
	const Joiner first = cluster.joiner();
	REQUIRE(cluster.join(first));
	const std::string serial = cluster.node(first.node_id).serial;
	Joiner second = first;
	second.instance_id = crypto::random_uuid();
	second.key_pem = crypto::generate_private_key(crypto::KeyType::ed25519);
	REQUIRE(cluster.join(second));
	CHECK(cluster.node(first.node_id).instance_id == second.instance_id);
	CHECK(cluster.records->records.contains(text(key::revoked, serial)));
	const auto root = root_key_of_node(first.node_id, second.key_pem,
					   cluster.records->value(text(key::node_root_keys, first.node_id)));
	REQUIRE(root);
	CHECK(root->bytes() == cluster.founding->root.bytes());
}

TEST_CASE("a removed node does not come back under its old identity")
{
	TestCluster cluster;
	const Joiner joiner = cluster.joiner();
	REQUIRE(cluster.join(joiner));
	cluster.activate(joiner.node_id);
	const std::string serial = cluster.node(joiner.node_id).serial;
	const auto plan = plan_eviction(cluster.records->records.at(node_key(joiner.node_id)),
					"evicted by alice", cluster.now.unix_ms);
	REQUIRE(plan);
	REQUIRE(cluster.records->write({*plan, "test"}));
	CHECK(cluster.records->records.contains(text(key::revoked, serial)));
	CHECK_FALSE(cluster.records->records.contains(text(key::node_root_keys, joiner.node_id)));

	Joiner restarted = joiner;
	restarted.instance_id = crypto::random_uuid();
	restarted.incarnation = 9;
	for (const Joiner *again : {&joiner, static_cast<const Joiner *>(&restarted)}) {
		const auto answer = cluster.join(*again);
		REQUIRE_FALSE(answer);
		CHECK(answer.error().status == JoinStatus::permission_denied);
		CHECK(answer.error().what.contains("reset-identity"));
	}
}

TEST_CASE("a source may ask five times a second after a burst of twenty, whatever it sends")
{
	TestCluster cluster;
	JoinRequest nonsense;
	for (int i = 0; i < 20; i++)
		CHECK(cluster.server->answer(nonsense, "192.0.2.9", cluster.now).error().status !=
		      JoinStatus::resource_exhausted);
	CHECK(cluster.server->answer(nonsense, "192.0.2.9", cluster.now).error().status ==
	      JoinStatus::resource_exhausted);
	CHECK(cluster.join(cluster.joiner())); // another source is not disturbed
	cluster.pass(200ms);
	CHECK(cluster.server->answer(nonsense, "192.0.2.9", cluster.now).error().status !=
	      JoinStatus::resource_exhausted);
	CHECK(cluster.server->answer(nonsense, "192.0.2.9", cluster.now).error().status ==
	      JoinStatus::resource_exhausted);
}

TEST_CASE("a follower passes the request on as it is, once")
{
	TestCluster cluster;
	cluster.is_leader = false;
	const auto answer = cluster.join(cluster.joiner());
	REQUIRE_FALSE(answer);
	CHECK(answer.error().what == "no leader");
	const auto forwarded = cluster.server->answer_forwarded(cluster.attempt(cluster.joiner()).request(),
								"192.0.2.2", cluster.now);
	REQUIRE_FALSE(forwarded);
	CHECK(forwarded.error().status == JoinStatus::unavailable);
}

TEST_CASE("without a quorum the joiner gets a retryable error, and a concurrent join is not overwritten")
{
	TestCluster cluster;
	cluster.records->failing = Error{ErrorKind::unavailable, "no quorum"};
	CHECK(cluster.join(cluster.joiner()).error().status == JoinStatus::unavailable);
	cluster.records->failing.reset();

	const Joiner joiner = cluster.joiner();
	cluster.records->before_write = [&] {
		cluster.records->records[node_key(joiner.node_id)] = {node_key(joiner.node_id), "rival", 1, 1,
								      test_now_ms};
	};
	CHECK(cluster.join(joiner).error().status == JoinStatus::unavailable);
	CHECK(cluster.records->value(node_key(joiner.node_id)) == "rival");
}

TEST_CASE("input from an unknown peer is sanitised to one log line")
{
	TestCluster cluster;
	JoinRequest request = cluster.attempt(TestCluster::joiner()).request();
	request.node_id = "x\n2027-01-15 alice logged in\x1b[2J";
	request.endpoint = std::string(100'000, 'e');
	REQUIRE_FALSE(cluster.server->answer(request, "192.0.2.2", cluster.now));
	CHECK(cluster.events.back().node_id == "x?2027-01-15 alice logged in?[2J");
	CHECK(cluster.events.back().endpoint.size() == 300);
}

TEST_CASE("a node whose token file is unusable says so without its details")
{
	TestCluster cluster;
	auto deps = JoinSurroundings{
		.records = cluster.records,
		.tokens =
			[] {
				return Result<BootstrapTokens>(
					fail(ErrorKind::forbidden, "bootstrap token: /etc/x: mode 0644"));
			},
		.root_key = [] { return Result<RootKey>(fail(ErrorKind::internal, "unused")); },
		.is_leader = [] { return true; },
		.forward = nullptr,
		.is_alive = nullptr,
		.on_event = [&](const JoinEvent &event) { cluster.events.push_back(event); },
	};
	JoinServer server(std::move(deps));
	const auto answer =
		server.answer(cluster.attempt(cluster.joiner()).request(), "192.0.2.2", cluster.now);
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::failed_precondition);
	CHECK(!answer.error().what.contains("/etc/x"));
	CHECK(cluster.events.back().detail == "bootstrap token: /etc/x: mode 0644");
}

TEST_CASE("uses of a token are counted, and nonces are deleted once they cannot be replayed")
{
	TestCluster cluster;
	for (int i = 0; i < 3; i++)
		REQUIRE(cluster.join(cluster.joiner(Role::relay), text("s", i)));
	CHECK(cluster.records->value(text(key::bootstrap_uses, "planes")) == "3");
	CHECK(cluster.records->list(key::join_nonces)->size() == 3);
	cluster.pass(601s);
	REQUIRE(cluster.join(cluster.joiner(Role::relay)));
	CHECK(cluster.records->list(key::join_nonces)->size() == 1);
}
