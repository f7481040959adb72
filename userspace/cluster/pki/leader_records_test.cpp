// Tests enrolment on a real Store: cluster creation, joining, replay and eviction, across restarts.
#include "cluster/pki/leader_records.h"

#include "cluster/enrolment/enrolment_fixture.h"
#include "store/state/temporary_store.h"

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

Result<> commit(LeaderRecords &records, std::vector<state::Operation> operations)
{
	return records.write({std::move(operations), "test"});
}

std::unique_ptr<JoinServer> server_over(state::Store &store, const std::string &seed_id,
					const std::string &seed_key)
{
	const auto records = leader_records_of(store);
	return std::make_unique<JoinServer>(JoinSurroundings{
		.records = records,
		.tokens =
			[] {
				return Result<BootstrapTokens>(BootstrapTokens{{test_token()}, {}});
			},
		.root_key =
			[=] {
				const auto copy = records->get(text(key::node_root_keys, seed_id)).value();
				return root_key_of_node(seed_id, seed_key, copy ? copy->value : "");
			},
		.is_leader = [] { return true; },
		.forward = nullptr,
		.is_alive = [](const NodeRecord &) { return false; },
		.on_event = nullptr,
	});
}

} // namespace

TEST_CASE("a cluster is created in a Store once, then admits and evicts a node, across restarts")
{
	state::TemporaryStore store({.now_ms = [] { return test_now_ms; }});
	const std::string seed_id = crypto::random_uuid();
	const std::string seed_key = crypto::generate_private_key(crypto::KeyType::p256);
	const BootstrapTokens tokens{{test_token()}, {}};
	const auto founding = found_cluster({seed_id, 1, crypto::random_uuid(), "192.0.2.1:9600", seed_key},
					    tokens, test_now_ms);
	REQUIRE(founding);
	REQUIRE(commit(*leader_records_of(*store), founding->operations));
	CHECK(commit(*leader_records_of(*store), founding->operations).error().kind == ErrorKind::conflict);

	const JoinTime now{Instant{} + std::chrono::hours(1), test_now_ms};
	const Joiner joiner = TestCluster::joiner();
	const auto attempt = JoinAttempt::begin(joiner, test_now_ms);
	REQUIRE(attempt);
	const auto answer =
		server_over(*store, seed_id, seed_key)->answer(attempt->request(), "192.0.2.2", now);
	REQUIRE(answer);
	CHECK(attempt->finish(joiner, *answer, test_now_ms));

	store.reopen();
	const auto replayed =
		server_over(*store, seed_id, seed_key)->answer(attempt->request(), "192.0.2.2", now);
	REQUIRE_FALSE(replayed);
	CHECK(replayed.error().status == JoinStatus::unauthenticated);

	const auto records = leader_records_of(*store);
	const auto ticket = records->get(node_key(joiner.node_id)).value();
	REQUIRE(ticket);
	const auto node = node_record_of(*ticket).value();
	CHECK(node.status == NodeStatus::pending);
	REQUIRE(commit(*records, plan_activation(*ticket, node.raft_id, test_now_ms).value()));
	const auto active = records->get(node_key(joiner.node_id)).value();
	REQUIRE(commit(*records, plan_eviction(*active, "test", test_now_ms).value()));
	CHECK(records->get(retired_key(node.raft_id)).value());
	CHECK(records->get(text(key::revoked, node.serial)).value());

	Joiner again = joiner;
	again.instance_id = crypto::random_uuid();
	again.incarnation++;
	const auto returning = JoinAttempt::begin(again, test_now_ms);
	const auto refused =
		server_over(*store, seed_id, seed_key)->answer(returning->request(), "192.0.2.2", now);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().status == JoinStatus::permission_denied);
}
