// Whose certificate is a member's, as every service of the cluster listener asks.
#include "cluster/raft/directory.h"

#include "cluster/enrolment/enrolment_fixture.h"
#include "cluster/pki/certificate_names.h"

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

struct Known {
	TestCluster cluster;
	NodeRecord seed = cluster.node(cluster.seed_id);
	Directory directory{cluster.founding->cluster_id, 1, {}};

	Known()
	{
		tell();
	}
	void tell()
	{
		directory.on_nodes({{node_key(seed.node_id), to_json(seed), 1}});
	}
	[[nodiscard]] std::string certificate(const std::string &cluster_id, const std::string &node_id,
					      Role role, std::uint64_t epoch = 1) const
	{
		const auto ca = create_cluster_ca(cluster_id, test_now_ms / 1000);
		REQUIRE(ca);
		const auto certified = certify_node(*ca, {cluster_id, node_id, role, epoch}, {"192.0.2.1"},
						    seed.public_key, test_now_ms / 1000);
		REQUIRE(certified);
		return *certified;
	}
	[[nodiscard]] bool refuses(const std::string &certificate_pem) const
	{
		const auto identified = directory.identify(certificate_pem);
		return !identified && identified.error().kind == ErrorKind::forbidden;
	}
};

} // namespace

TEST_CASE("a member is known by its certificate, its node id and its raft id")
{
	const Known known;
	CHECK(known.directory.identify(known.cluster.founding->tls.certificate_pem) == known.seed.raft_id);
	CHECK(known.directory.raft_id_of(known.seed.node_id) == known.seed.raft_id);
	CHECK(known.directory.node_id_of(known.seed.raft_id) == known.seed.node_id);
	CHECK_FALSE(known.directory.raft_id_of(crypto::random_uuid()));
	CHECK_FALSE(known.directory.node_id_of(known.seed.raft_id + 1));
}

TEST_CASE("a data plane, a stranger, another cluster's node and no certificate at all are refused")
{
	const Known known;
	const std::string &cluster_id = known.cluster.founding->cluster_id;
	const std::string &node_id = known.seed.node_id;
	CHECK_FALSE(known.refuses(known.certificate(cluster_id, node_id, Role::voter)));
	CHECK(known.refuses(known.certificate(cluster_id, node_id, Role::data_plane)));
	CHECK(known.refuses(known.certificate(cluster_id, node_id, Role::relay)));
	CHECK(known.refuses(known.certificate(cluster_id, crypto::random_uuid(), Role::voter)));
	CHECK(known.refuses(known.certificate(crypto::random_uuid(), node_id, Role::voter)));
	CHECK(known.refuses(""));
}

TEST_CASE("a member of another epoch is refused on either side, and told what to do")
{
	const Known known;
	const std::string &cluster_id = known.cluster.founding->cluster_id;
	const std::string older = known.certificate(cluster_id, known.seed.node_id, Role::voter);
	const std::string newer = known.certificate(cluster_id, known.seed.node_id, Role::voter, 2);
	const auto stranger = known.directory.identify(newer);
	REQUIRE_FALSE(stranger);
	CHECK(stranger.error().what.find("in epoch 2 of the cluster, this one is in epoch 1") !=
	      std::string::npos);
	Directory restored{cluster_id, 2, {}};
	restored.on_nodes({{node_key(known.seed.node_id), to_json(known.seed), 1}});
	CHECK(restored.identify(newer) == known.seed.raft_id);
	const auto refused = restored.identify(older);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.find("neuwerkctl node reset-identity") != std::string::npos);
}

TEST_CASE("members that the cluster names are known before their records come, and then by their records")
{
	Known known;
	const std::string node_id = crypto::random_uuid();
	known.directory.learn(
		{{node_id, 5, "192.0.2.5:9600"}, {known.seed.node_id, known.seed.raft_id, "x:1"}});
	CHECK(known.directory.raft_id_of(node_id) == 5);
	CHECK(known.directory.endpoints(0).at(known.seed.raft_id) == known.seed.endpoint);
	known.seed.join_endpoint = "192.0.2.1:7000";
	known.tell();
	for (const KnownMember &member : known.directory.members())
		CHECK(member.join_endpoint == (member.node_id == node_id ? "" : "192.0.2.1:7000"));
}

TEST_CASE("a node that was removed is refused, and so is a certificate that was revoked")
{
	Known removed;
	removed.seed.status = NodeStatus::removed;
	removed.tell();
	CHECK(removed.refuses(removed.cluster.founding->tls.certificate_pem));
	CHECK_FALSE(removed.directory.raft_id_of(removed.seed.node_id));
	CHECK_FALSE(removed.directory.is_member(removed.seed.raft_id));

	// Whoever was evicted may have kept the CA's key, and sign for itself or for another.
	const auto &founding = *removed.cluster.founding;
	const auto ca = open_cluster_ca(founding.root,
					removed.cluster.records->records.find(key::ca_certificate)->second,
					removed.cluster.records->records.find(key::ca_key)->second);
	REQUIRE(ca);
	const auto sign = [&](const std::string &key_pem) {
		return certify_node(*ca, {founding.cluster_id, removed.seed.node_id, Role::voter},
				    {"192.0.2.1"}, crypto::public_key_of(key_pem).value(), test_now_ms / 1000)
			.value();
	};
	CHECK(removed.refuses(sign(removed.cluster.seed_key)));
	removed.seed.status = NodeStatus::active;
	removed.tell();
	CHECK_FALSE(removed.refuses(sign(removed.cluster.seed_key)));
	CHECK(removed.refuses(sign(crypto::generate_private_key(crypto::KeyType::p256))));

	Known revoked;
	const std::string serial = revoked.seed.serial;
	revoked.directory.on_revoked({{std::string(key::revoked) + serial, "{}", 1}});
	CHECK(revoked.refuses(revoked.cluster.founding->tls.certificate_pem));
}
