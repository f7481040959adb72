// Tests the joiner's side: reply verification, the order and pace of retries, and giving up.
#include "cluster/enrolment/join_attempt.h"

#include "cluster/enrolment/enrolment_fixture.h"

#include <algorithm>
#include <set>

using namespace neuwerk;
using namespace neuwerk::cluster;
using namespace std::chrono_literals;

namespace {

JoinAnswer refusal(JoinStatus status, std::string what = "refused")
{
	return std::unexpected(JoinRefusal{status, std::move(what)});
}

// Provides scripted seeds, and a clock that advances while the joiner waits.
struct Campaign {
	TestCluster cluster;
	Joiner joiner = TestCluster::joiner();
	std::function<JoinAnswer(const std::string &, const JoinRequest &)> answer;
	std::vector<std::string> asked;
	std::vector<JoinRequest> requests;
	std::vector<std::chrono::milliseconds> waits;
	std::vector<std::string> reports;
	std::size_t stop_after_waits = 1000;
	bool stops_between_seeds = false;

	Result<Enrolment> run(const std::vector<std::string> &seeds)
	{
		return enrol(joiner, seeds,
			     {.call =
				      [this](const std::string &seed, const JoinRequest &request) {
					      asked.push_back(seed);
					      requests.push_back(request);
					      return answer(seed, request);
				      },
			      .wait =
				      [this](std::chrono::milliseconds time) {
					      if (time == 0ms)
						      return !stops_between_seeds;
					      waits.push_back(time);
					      cluster.pass(time);
					      return waits.size() < stop_after_waits;
				      },
			      .now_ms = [this] { return cluster.now.unix_ms; },
			      .random_permille = [] { return 0u; },
			      .report = [this](std::string_view line) { reports.emplace_back(line); }});
	}
	JoinAnswer ask_cluster(const JoinRequest &request)
	{
		return cluster.server->answer(request, "192.0.2.2", cluster.now);
	}
};

} // namespace

TEST_CASE("delays double from 250 ms to 8 s, and jitter adds at most 250 ms")
{
	const std::chrono::milliseconds expected[] = {250ms, 500ms, 1s, 2s, 4s, 8s, 8s, 8s};
	for (unsigned round = 1; round <= 8; round++)
		CHECK(join_delay(round, 0) == expected[round - 1]);
	CHECK(join_delay(1'000'000, 0) == 8s);
	CHECK(join_delay(1, 1000) == 500ms);
	CHECK(join_delay(1, 500) == 375ms);
}

TEST_CASE("a joiner is enrolled by the first seed that answers")
{
	Campaign campaign;
	campaign.answer = [&](const std::string &seed, const JoinRequest &request) {
		return seed == "down" ? refusal(JoinStatus::unavailable) : campaign.ask_cluster(request);
	};
	const auto enrolment = campaign.run({"down", "up", "unused"});
	REQUIRE(enrolment);
	CHECK(campaign.asked == std::vector<std::string>{"down", "up"});
	CHECK(campaign.waits.empty());
	CHECK(enrolment->cluster_id == campaign.cluster.founding->cluster_id);
	CHECK(enrolment->tls.key_pem == campaign.joiner.key_pem);
}

TEST_CASE("a seed that refuses does not keep the joiner from the next one")
{
	for (const auto status :
	     {JoinStatus::permission_denied, JoinStatus::unauthenticated, JoinStatus::internal}) {
		Campaign campaign;
		campaign.answer = [&](const std::string &seed, const JoinRequest &request) {
			return seed == "stale" ? refusal(status) : campaign.ask_cluster(request);
		};
		CHECK(campaign.run({"stale", "up", "unused"}));
		CHECK(campaign.asked == std::vector<std::string>{"stale", "up"});
	}
}

TEST_CASE("the refusal of a stale seed does not hide that of the cluster")
{
	Campaign campaign;
	campaign.answer = [](const std::string &seed, const JoinRequest &) {
		return refusal(seed == "up" ? JoinStatus::forgotten : JoinStatus::permission_denied);
	};
	CHECK(campaign.run({"stale", "up", "also stale"}).error().kind == ErrorKind::not_found);
}

TEST_CASE("a wrong token is tried eight times over more than twenty seconds, each with a nonce of its own")
{
	Campaign campaign;
	campaign.joiner.token.secret = "wrong";
	campaign.answer = [&](const std::string &, const JoinRequest &request) {
		return campaign.ask_cluster(request);
	};
	const auto enrolment = campaign.run({"seed"});
	REQUIRE_FALSE(enrolment);
	CHECK(enrolment.error().kind == ErrorKind::unauthenticated);
	CHECK(campaign.asked.size() == 8);
	std::chrono::milliseconds total{};
	for (const auto wait : campaign.waits)
		total += wait;
	CHECK(total == 23'750ms);
	std::set<std::string> nonces, keys, requests;
	for (const auto &request : campaign.requests) {
		nonces.insert(request.nonce);
		keys.insert(request.client_x25519);
		requests.insert(request.csr);
	}
	CHECK(nonces.size() == 8);
	CHECK(keys.size() == 8);
	CHECK(requests.size() == 8);
	CHECK(campaign.cluster.records->write_count == 0);
}

TEST_CASE("seeds that are down are asked until one is back, without a restart")
{
	Campaign campaign;
	int rounds = 0;
	campaign.answer = [&](const std::string &, const JoinRequest &request) {
		return ++rounds <= 100 ? refusal(JoinStatus::unavailable, "connection refused")
				       : campaign.ask_cluster(request);
	};
	CHECK(campaign.run({"seed"}));
	CHECK(campaign.waits.size() == 100);
	CHECK(campaign.waits.back() == 2s);
	CHECK(campaign.reports.front() == "join: no seed answers: seed: connection refused");
}

TEST_CASE("a seed that knows no leader yet is asked again within two seconds, however long that took")
{
	Campaign campaign;
	std::size_t answers = 0;
	campaign.answer = [&](const std::string &, const JoinRequest &request) {
		return ++answers <= 30
			       ? refusal(JoinStatus::unavailable, "the cluster has no leader: try again")
			       : campaign.ask_cluster(request);
	};
	CHECK(campaign.run({"seed"}));
	CHECK(*std::ranges::max_element(campaign.waits) == join_longest_waiting);
}

TEST_CASE("refusals that need an operator are distinguished from temporary ones")
{
	const std::pair<JoinStatus, ErrorKind> expected[] = {
		{JoinStatus::permission_denied, ErrorKind::unauthenticated},
		{JoinStatus::already_exists, ErrorKind::unauthenticated},
		{JoinStatus::failed_precondition, ErrorKind::conflict},
		{JoinStatus::resource_exhausted, ErrorKind::resource_exhausted}};
	for (const auto &[status, kind] : expected) {
		Campaign campaign;
		campaign.answer = [status = status](const std::string &, const JoinRequest &) {
			return refusal(status);
		};
		CHECK(campaign.run({"seed"}).error().kind == kind);
	}
}

TEST_CASE("a lost answer costs nothing: the same process is enrolled by its next attempt")
{
	Campaign campaign;
	bool is_lost = false;
	campaign.answer = [&](const std::string &, const JoinRequest &request) {
		auto answer = campaign.ask_cluster(request);
		return std::exchange(is_lost, true) ? std::move(answer) : refusal(JoinStatus::unavailable);
	};
	CHECK(campaign.run({"seed"}));
	CHECK(campaign.cluster.node(campaign.joiner.node_id).status == NodeStatus::pending);
}

TEST_CASE("a joiner gives up at once on a stop request")
{
	Campaign campaign;
	campaign.stop_after_waits = 3;
	campaign.answer = [&](const std::string &, const JoinRequest &) {
		return refusal(JoinStatus::unavailable);
	};
	const auto enrolment = campaign.run({"seed"});
	REQUIRE_FALSE(enrolment);
	CHECK(enrolment.error().kind == ErrorKind::unavailable);
	CHECK(campaign.asked.size() == 3);
	campaign.asked.clear();
	campaign.stops_between_seeds = true;
	CHECK(campaign.run({"seed", "another"}).error().kind == ErrorKind::unavailable);
	CHECK(campaign.asked == std::vector<std::string>{"seed"});
	CHECK(campaign.run({}).error().kind == ErrorKind::invalid_argument);
}

TEST_CASE("a reply is accepted only with our key, node, role and raft id, and under the enclosed CA")
{
	const TestCluster cluster;
	const Joiner joiner = TestCluster::joiner();
	const auto attempt = cluster.attempt(joiner);
	const std::string cluster_id = crypto::random_uuid();
	const auto ca = create_cluster_ca(cluster_id, test_now_ms / 1000).value();
	const auto other_ca = create_cluster_ca(cluster_id, test_now_ms / 1000).value();
	const std::string own_key = crypto::public_key_of(joiner.key_pem).value();
	const std::string other_key =
		crypto::public_key_of(crypto::generate_private_key(crypto::KeyType::p256)).value();
	const std::uint64_t raft_id = raft_id_of(cluster_id, joiner.node_id, joiner.incarnation);

	const auto finish = [&](const NodeSubject &subject, const std::string &public_key,
				const std::string &ca_pem, std::uint64_t id) {
		const auto certificate =
			certify_node(ca, subject, {"192.0.2.2"}, public_key, test_now_ms / 1000);
		const auto reply =
			seal_reply(attempt.request(), joiner.token.secret, crypto::generate_agreement_key(),
				   {*certificate, ca_pem, cluster_id, id, {}});
		return attempt.finish(joiner, *reply, test_now_ms).has_value();
	};
	const NodeSubject ours{cluster_id, joiner.node_id, Role::voter};
	CHECK(finish(ours, own_key, ca.certificate_pem, raft_id));
	CHECK_FALSE(finish(ours, other_key, ca.certificate_pem, raft_id));
	CHECK_FALSE(finish(ours, own_key, other_ca.certificate_pem, raft_id));
	CHECK_FALSE(finish(ours, own_key, ca.certificate_pem, raft_id + 1));
	CHECK_FALSE(finish({cluster_id, crypto::random_uuid(), Role::voter}, own_key, ca.certificate_pem,
			   raft_id));
	CHECK_FALSE(finish({cluster_id, joiner.node_id, Role::relay}, own_key, ca.certificate_pem, raft_id));
	CHECK_FALSE(finish({crypto::random_uuid(), joiner.node_id, Role::voter}, own_key, ca.certificate_pem,
			   raft_id));
}

TEST_CASE("a joiner whose clock was never set is enrolled all the same")
{
	TestCluster cluster;
	const Joiner joiner = TestCluster::joiner();
	const auto attempt = JoinAttempt::begin(joiner, 1'000);
	REQUIRE(attempt);
	const auto answer = cluster.server->answer(attempt->request(), "s", cluster.now);
	REQUIRE(answer);
	CHECK(attempt->finish(joiner, *answer, 2'000));
}
