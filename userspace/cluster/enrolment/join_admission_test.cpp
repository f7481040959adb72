// Tests which node a machine replaces after losing its disk, and the detection of an address conflict.
#include "cluster/enrolment/enrolment_fixture.h"

#include "cluster/pki/revocations.h"

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

// Provides an active member, and the same machine with an empty disk.
struct Wiped : TestCluster {
	const Joiner before = joiner();
	const std::uint64_t old_raft_id;

	Wiped() : old_raft_id(enrol(before)) {}
	std::uint64_t enrol(const Joiner &who)
	{
		REQUIRE(join(who));
		activate(who.node_id);
		return node(who.node_id).raft_id;
	}
};

} // namespace

TEST_CASE("a new node at the address of a silent node is recorded as its replacement")
{
	Wiped cluster;
	Joiner after = Wiped::joiner();
	REQUIRE(cluster.join(after));
	CHECK(cluster.node(after.node_id).status == NodeStatus::pending);
	CHECK(cluster.node(after.node_id).replaces_raft_ids == std::vector{cluster.old_raft_id});
	CHECK(cluster.node(cluster.before.node_id).status == NodeStatus::active); // until replaced
	REQUIRE(cluster.join(after));                                             // its first answer was lost
	CHECK(cluster.node(after.node_id).replaces_raft_ids == std::vector{cluster.old_raft_id});

	Joiner elsewhere = Wiped::joiner();
	elsewhere.endpoint = "192.0.2.2:9700";
	REQUIRE(cluster.join(elsewhere));
	CHECK(cluster.node(elsewhere.node_id).replaces_raft_ids.empty());
	Joiner plane = Wiped::joiner(Role::data_plane);
	REQUIRE(cluster.join(plane));
	CHECK(cluster.node(plane.node_id).replaces_raft_ids.empty());
}

TEST_CASE("a machine that was wiped twice replaces both earlier identities")
{
	Wiped cluster;
	const Joiner second = Wiped::joiner(), third = Wiped::joiner();
	REQUIRE(cluster.join(second));
	REQUIRE(cluster.join(third));
	std::vector<std::uint64_t> named = cluster.node(third.node_id).replaces_raft_ids;
	std::vector<std::uint64_t> lives{cluster.old_raft_id, cluster.node(second.node_id).raft_id};
	std::ranges::sort(named);
	std::ranges::sort(lives);
	CHECK(named == lives);
}

TEST_CASE("the address of a live node is refused in any spelling, and no node is replaced")
{
	TestCluster cluster;
	Joiner first = TestCluster::joiner();
	first.endpoint = "fw7.example.net:9600";
	REQUIRE(cluster.join(first));
	cluster.activate(first.node_id);
	cluster.alive = {first.node_id};
	Joiner second = TestCluster::joiner();
	second.endpoint = "FW7.example.net:9600";
	const auto answer = cluster.join(second);
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::failed_precondition);
	CHECK(answer.error().what == text("node ", first.node_id, " answers at ", first.endpoint,
					  ": set cluster.advertise here to an address of this machine"));
	CHECK_FALSE(cluster.records->records.contains(node_key(second.node_id)));
}

TEST_CASE("a member that moved to the address of a silent one does not replace it")
{
	Wiped cluster;
	Joiner moved = Wiped::joiner();
	moved.endpoint = "192.0.2.3:9600";
	cluster.enrol(moved);
	moved.endpoint = cluster.before.endpoint;
	moved.instance_id = crypto::random_uuid();
	REQUIRE(cluster.join(moved));
	CHECK(cluster.node(moved.node_id).endpoint == cluster.before.endpoint);
	CHECK(cluster.node(moved.node_id).status == NodeStatus::active);
	CHECK(cluster.node(moved.node_id).replaces_raft_ids.empty());
}

TEST_CASE("a machine that lost its key rejoins at its own address, unless the node is still alive")
{
	Wiped cluster;
	const std::string serial = cluster.node(cluster.before.node_id).serial;
	Joiner after = cluster.before;
	after.instance_id = crypto::random_uuid();
	after.incarnation = 8;
	after.key_pem = crypto::generate_private_key(crypto::KeyType::p256);
	cluster.alive = {after.node_id};
	CHECK(cluster.join(after).error().status == JoinStatus::already_exists);
	cluster.alive.clear();
	REQUIRE(cluster.join(after));
	CHECK(cluster.node(after.node_id).status == NodeStatus::pending);
	CHECK(cluster.node(after.node_id).replaces_raft_ids == std::vector{cluster.old_raft_id});
	CHECK(cluster.records->records.contains(text(key::revoked, serial)));
	after.endpoint = "192.0.2.3:9600";
	after.instance_id = crypto::random_uuid();
	after.key_pem = crypto::generate_private_key(crypto::KeyType::p256);
	cluster.activate(after.node_id);
	const auto elsewhere = cluster.join(after);
	REQUIRE_FALSE(elsewhere);
	CHECK(elsewhere.error().what.contains("let it join at that address"));
}

TEST_CASE(
	"a full cluster takes data planes and machines that come back without their disk, but no more voters")
{
	TestCluster cluster;
	const auto joiner_at = [](std::size_t number) {
		Joiner joiner = TestCluster::joiner();
		joiner.endpoint = text("192.0.2.", 100 + number, ":9600");
		return joiner;
	};
	for (std::size_t i = 1; i < store_node_limit_count; i++)
		REQUIRE(cluster.join(joiner_at(i), text("source ", i)));
	const auto answer = cluster.join(joiner_at(99), "another");
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::failed_precondition);
	CHECK(cluster.join(cluster.joiner(Role::data_plane), "another"));
	CHECK(cluster.join(joiner_at(1), "another"));
}

TEST_CASE("a token that admits voters enrols no new data plane, but renews a known one")
{
	TestCluster cluster;
	const Joiner known = cluster.joiner(Role::data_plane);
	Joiner with_voter_token = known;
	with_voter_token.token = test_token();
	const auto refused = cluster.join(with_voter_token);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.starts_with("token 'k1' also admits voters"));
	REQUIRE(cluster.join(known));
	CHECK(cluster.join(with_voter_token));
}

TEST_CASE("activating a replacement evicts the old node, unless that node has moved meanwhile")
{
	Wiped cluster;
	const Joiner after = Wiped::joiner();
	REQUIRE(cluster.join(after));
	const NodeRecord ghost = cluster.node(cluster.before.node_id), newcomer = cluster.node(after.node_id);
	const auto activation = [&](const Formers &formers) {
		const auto plan = plan_activation(cluster.records->records.at(node_key(after.node_id)),
						  newcomer.raft_id, cluster.now.unix_ms, formers);
		REQUIRE(plan);
		return *plan;
	};
	const auto &records = cluster.records->records;
	SUBCASE("evicted")
	{
		REQUIRE(cluster.records->write(
			{activation({.evicted = {records.at(node_key(ghost.node_id))}}), "test"}));
		CHECK(cluster.node(ghost.node_id).status == NodeStatus::removed);
		CHECK(records.contains(retired_key(ghost.raft_id)));
		CHECK_FALSE(records.contains(text(key::node_root_keys, ghost.node_id)));
		const auto revocation = revocation_of(records.at(text(key::revoked, ghost.serial)));
		REQUIRE(revocation);
		CHECK(revocation->reason ==
		      text("replaced by node ", after.node_id, ", which joined at its address"));

		Joiner back = cluster.before; // under another address
		back.endpoint = "192.0.2.9:9600";
		const auto answer = cluster.join(back);
		REQUIRE_FALSE(answer);
		CHECK(answer.error().what ==
		      text("node ", ghost.node_id, " was removed from this cluster; node ", after.node_id,
			   " has its address ", after.endpoint,
			   " now: `neuwerkctl node reset-identity` makes it a new one"));
	}
	SUBCASE("spared")
	{
		REQUIRE(cluster.records->write({activation({.spared = {ghost.raft_id}}), "test"}));
		CHECK(cluster.node(ghost.node_id).status == NodeStatus::active);
		CHECK_FALSE(records.contains(retired_key(ghost.raft_id)));
	}
	CHECK(cluster.node(after.node_id).status == NodeStatus::active);
	CHECK(cluster.node(after.node_id).replaces_raft_ids.empty());
}
