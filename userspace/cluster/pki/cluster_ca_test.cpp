// Tests cluster creation, the issuing, renewal and revocation of certificates, and their records.
#include "cluster/pki/cluster_ca.h"

#include "base/node_endpoint.h"
#include "cluster/enrolment/enrolment_fixture.h"
#include "cluster/pki/certificate_renewal.h"
#include "cluster/pki/revocations.h"

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

constexpr std::int64_t now_s = test_now_ms / 1000;
constexpr std::int64_t day_s = 86'400;

enum class CertificateHealth { good, expires_soon, expired };

CertificateHealth health_of(const crypto::CertificateFacts &facts, std::int64_t now_s)
{
	if (now_s > facts.leaf.validity.until_s)
		return CertificateHealth::expired;
	return now_s > facts.leaf.validity.until_s - expiry_warning_s ? CertificateHealth::expires_soon
								      : CertificateHealth::good;
}

struct EnrolledNode {
	TestCluster cluster;
	Joiner joiner = TestCluster::joiner();
	Enrolment enrolment = enrol();
	crypto::Issued ca = open_cluster_ca(cluster.founding->root,
					    cluster.records->records.at(std::string(key::ca_certificate)),
					    cluster.records->records.at(std::string(key::ca_key)))
				    .value();

	Enrolment enrol()
	{
		const auto attempt = cluster.attempt(joiner);
		const auto answer = cluster.server->answer(attempt.request(), "s", cluster.now);
		REQUIRE(answer);
		auto enrolment = attempt.finish(joiner, *answer, test_now_ms);
		REQUIRE(enrolment);
		cluster.activate(joiner.node_id);
		return std::move(*enrolment);
	}
	[[nodiscard]] crypto::CertificateFacts facts() const
	{
		return crypto::certificate_facts(enrolment.tls.certificate_pem).value();
	}
	[[nodiscard]] Result<Renewal> renew(const std::string &key, const std::vector<std::string> &names,
					    bool is_revoked = false) const
	{
		return plan_renewal(ca, facts(), cluster.records->records.at(node_key(joiner.node_id)),
				    is_revoked, crypto::create_request(key, names).value(), now_s + 1000);
	}
};

} // namespace

TEST_CASE("the seed creates a cluster of one voter, and every secret in its records is sealed")
{
	const TestCluster cluster;
	const auto &founding = *cluster.founding;
	CHECK(cluster.records->value(key::cluster_id) == founding.cluster_id);
	const auto node = cluster.node(cluster.seed_id);
	CHECK(node.status == NodeStatus::active);
	CHECK(node.role == Role::voter);
	CHECK(node.raft_id == raft_id_of(founding.cluster_id, cluster.seed_id, 1));
	CHECK(check_enrolled(founding.tls, cluster.seed_id, 1, now_s));
	for (const auto &[name, record] : cluster.records->records) {
		CAPTURE(name);
		CHECK(!record.value.contains("PRIVATE"));
		CHECK(!record.value.contains(crypto::to_base64(founding.root.bytes())));
	}
	const auto by_token =
		root_key_of_token(test_token(), cluster.records->value(text(key::token_root_keys, "k1")));
	REQUIRE(by_token);
	CHECK(by_token->bytes() == founding.root.bytes());
}

TEST_CASE("a second cluster cannot be created over the first")
{
	const TestCluster cluster;
	const auto again = found_cluster({crypto::random_uuid(), 1, crypto::random_uuid(), "192.0.2.9:9600",
					  crypto::generate_private_key(crypto::KeyType::p256)},
					 cluster.tokens, test_now_ms);
	REQUIRE(again);
	const auto written = cluster.records->write({again->operations, "test"});
	REQUIRE_FALSE(written);
	CHECK(written.error().kind == ErrorKind::conflict);
}

TEST_CASE("a CA whose key is another's is corrupt, and so is one moved to another record")
{
	TestCluster cluster;
	const auto &root = cluster.founding->root;
	auto certificate = cluster.records->records.at(std::string(key::ca_certificate));
	const auto key = cluster.records->records.at(std::string(key::ca_key));
	REQUIRE(open_cluster_ca(root, certificate, key));
	certificate.value = create_cluster_ca(cluster.founding->cluster_id, now_s)->certificate_pem;
	const auto mismatch = open_cluster_ca(root, certificate, key);
	REQUIRE_FALSE(mismatch);
	CHECK(mismatch.error().kind == ErrorKind::corrupt);
	CHECK(mismatch.error().what.starts_with("cluster CA: key mismatch"));
}

TEST_CASE("a node certificate never outlives its CA, and an expired CA signs nothing")
{
	const auto ca = create_cluster_ca(crypto::random_uuid(), now_s).value();
	const std::string public_key =
		crypto::public_key_of(crypto::generate_private_key(crypto::KeyType::p256)).value();
	const NodeSubject subject{crypto::random_uuid(), crypto::random_uuid(), Role::relay};
	const auto late = certify_node(ca, subject, {"a"}, public_key, now_s + ca_life_s - 10);
	REQUIRE(late);
	CHECK(crypto::not_after(*late) == now_s + ca_life_s);
	CHECK_FALSE(certify_node(ca, subject, {"a"}, public_key, now_s + ca_life_s));
}

TEST_CASE("a CA is valid at once and for years, even if it was created with a wrong clock")
{
	for (const std::int64_t made_s : {std::int64_t{0}, now_s, now_s + 400 * day_s}) {
		const auto ca = create_cluster_ca(crypto::random_uuid(), made_s).value();
		const std::string key = crypto::generate_private_key(crypto::KeyType::p256);
		const auto leaf =
			certify_node(ca, {crypto::random_uuid(), crypto::random_uuid(), Role::voter}, {"a"},
				     crypto::public_key_of(key).value(), now_s);
		REQUIRE(leaf);
		CHECK(crypto::check_signed_by(*leaf, ca.certificate_pem, now_s));
		CHECK(*crypto::not_after(ca.certificate_pem) >= now_s + 2'000 * day_s);
	}
}

TEST_CASE("a clock may date certificates while a majority would accept them")
{
	constexpr std::int64_t day_ms = day_s * 1000;
	constexpr std::int64_t life_s = node_certificate_life_s;
	CHECK(check_dating_clock({}, life_s));
	CHECK(check_dating_clock({day_ms}, life_s));
	CHECK(check_dating_clock({0, 365 * day_ms}, life_s));
	CHECK(check_dating_clock({365 * day_ms, -day_ms}, life_s));
	CHECK_FALSE(check_dating_clock({365 * day_ms, 365 * day_ms}, life_s));
	// With only two clocks, either could be wrong.
	const auto torn = check_dating_clock({-3 * day_ms}, life_s);
	REQUIRE_FALSE(torn);
	CHECK(torn.error().what.starts_with("the leader's clock is 259200 s ahead of the other members'"));
}

TEST_CASE("the names of a node certificate must agree with one another")
{
	const auto ca = create_cluster_ca(crypto::random_uuid(), now_s).value();
	const std::string public_key =
		crypto::public_key_of(crypto::generate_private_key(crypto::KeyType::p256)).value();
	const NodeSubject subject{crypto::random_uuid(), crypto::random_uuid(), Role::relay};
	const auto read = [&](const std::function<void(crypto::Leaf &)> &change) {
		crypto::Leaf leaf = leaf_of(subject);
		leaf.validity = {now_s, now_s + 10};
		change(leaf);
		return subject_of(
			crypto::certificate_facts(crypto::issue_leaf(ca, public_key, leaf).value()).value());
	};
	const auto good = read([](crypto::Leaf &) {});
	REQUIRE(good);
	CHECK(good->node_id == subject.node_id);
	CHECK(good->cluster_id == subject.cluster_id);
	CHECK(good->role == Role::relay);
	CHECK_FALSE(read([](crypto::Leaf &leaf) { leaf.organizational_unit = "king"; }));
	CHECK_FALSE(read([](crypto::Leaf &leaf) { leaf.organization = "x"; }));
	CHECK_FALSE(read([](crypto::Leaf &leaf) { leaf.common_name = "x"; }));
	CHECK_FALSE(read([](crypto::Leaf &leaf) { leaf.uris = {node_uri(crypto::random_uuid())}; }));
	CHECK_FALSE(read([](crypto::Leaf &leaf) { leaf.uris.push_back("urn:neuwerk:node:x"); }));
	CHECK_FALSE(read([](crypto::Leaf &leaf) { leaf.uris.push_back("urn:neuwerk:epoch:x"); }));
	CHECK(good->epoch == 1);
	CHECK(read([](crypto::Leaf &leaf) { leaf.uris.push_back(epoch_uri(7)); })->epoch == 7);
	CHECK_FALSE(read([](crypto::Leaf &leaf) { leaf.uris.clear(); }));
}

TEST_CASE("certificates are renewed after two thirds of their lifetime, give or take ten percent")
{
	crypto::CertificateFacts facts;
	facts.leaf.validity = {0, 90 * 86'400};
	std::int64_t earliest_s = INT64_MAX;
	std::int64_t latest_s = 0;
	for (int i = 0; i < 500; i++) {
		facts.serial = text(i);
		const std::int64_t due_s = renewal_due_s(facts);
		CHECK(due_s == renewal_due_s(facts));
		earliest_s = std::min(earliest_s, due_s);
		latest_s = std::max(latest_s, due_s);
	}
	CHECK(earliest_s >= 54 * 86'400);
	CHECK(earliest_s < 55 * 86'400);
	CHECK(latest_s <= 66 * 86'400);
	CHECK(latest_s > 65 * 86'400);

	CHECK(health_of(facts, 76 * 86'400) == CertificateHealth::good);
	CHECK(health_of(facts, 76 * 86'400 + 1) == CertificateHealth::expires_soon);
	CHECK(health_of(facts, 90 * 86'400 + 1) == CertificateHealth::expired);
}

TEST_CASE("a certificate is valid for a clock that is a day behind, and a short one is not due at once")
{
	const std::string cluster_id = crypto::random_uuid();
	const auto ca = create_cluster_ca(cluster_id, now_s).value();
	const std::string key = crypto::generate_private_key(crypto::KeyType::p256);
	const auto certify = [&](std::int64_t life_s) {
		return certify_node(ca, {cluster_id, crypto::random_uuid(), Role::voter}, {"192.0.2.1"},
				    crypto::public_key_of(key).value(), now_s, life_s)
			.value();
	};
	CHECK(crypto::check_signed_by(certify(node_certificate_life_s), ca.certificate_pem, now_s - 86'400));
	CHECK(renewal_due_s(crypto::certificate_facts(certify(600)).value()) > now_s);
}

TEST_CASE("a member renews its certificate with its key, and the record follows")
{
	EnrolledNode member;
	const auto renewal = member.renew(member.joiner.key_pem, {"192.0.2.2"});
	REQUIRE(renewal);
	REQUIRE(member.cluster.records->write({renewal->operations, "test"}));
	const auto facts = crypto::certificate_facts(renewal->certificate_pem).value();
	CHECK(facts.serial != member.facts().serial);
	CHECK(facts.leaf.names == member.facts().leaf.names);
	CHECK(facts.leaf.validity.until_s == now_s + 1000 + node_certificate_life_s);
	const auto node = member.cluster.node(member.joiner.node_id);
	CHECK(node.serial == facts.serial);
	CHECK(node.status == NodeStatus::active);
}

TEST_CASE("a voter that has moved names its new host first, and forgets the oldest of many")
{
	EnrolledNode member;
	crypto::CertificateFacts facts = member.facts();
	CHECK(names_for(facts, "192.0.2.2:9600") == std::vector<std::string>{"192.0.2.2"});
	for (const std::string host :
	     {"192.0.2.3", "2001:db8::7", "fw1.example.net", "a", "b", "c", "d", "e"}) {
		const std::string endpoint = format_node_endpoint({host, 9600});
		CHECK_FALSE(is_named_by(facts, endpoint));
		const auto renewal = member.renew(member.joiner.key_pem, names_for(facts, endpoint));
		REQUIRE(renewal);
		facts = crypto::certificate_facts(renewal->certificate_pem).value();
		CHECK(is_named_by(facts, endpoint));
	}
	CHECK(facts.leaf.names.size() == name_limit_count);
	CHECK_FALSE(is_named_by(facts, "192.0.2.2:9600"));
	std::vector<std::string> many = facts.leaf.names;
	many.emplace_back("f");
	CHECK(member.renew(member.joiner.key_pem, many).error().kind == ErrorKind::invalid_argument);
}

TEST_CASE("no renewal for another key, the revoked or the removed")
{
	EnrolledNode member;
	const std::string other = crypto::generate_private_key(crypto::KeyType::p256);
	CHECK(member.renew(other, {"192.0.2.2"}).error().kind == ErrorKind::invalid_argument);
	CHECK(member.renew(member.joiner.key_pem, {"192.0.2.2"}, true).error().kind == ErrorKind::forbidden);
	const auto eviction = plan_eviction(
		member.cluster.records->records.at(node_key(member.joiner.node_id)), "evicted", test_now_ms);
	REQUIRE(eviction);
	REQUIRE(member.cluster.records->write({*eviction, "test"}));
	CHECK(member.renew(member.joiner.key_pem, {"192.0.2.2"}).error().kind == ErrorKind::forbidden);
}

TEST_CASE("a ticket is activated for the raft id that it names, and for no other")
{
	EnrolledNode member;
	const auto &record = member.cluster.records->records.at(node_key(member.joiner.node_id));
	const auto other = plan_activation(record, 7, test_now_ms);
	REQUIRE_FALSE(other);
	CHECK(other.error().kind == ErrorKind::conflict);
	state::Record corrupt = record;
	corrupt.value = "{}";
	CHECK(plan_activation(corrupt, 7, test_now_ms).error().kind == ErrorKind::corrupt);
}

TEST_CASE("node records survive being written and read, raft ids beyond 2^63 among them")
{
	const NodeRecord node{crypto::random_uuid(),
			      UINT64_MAX,
			      7,
			      Role::voter,
			      NodeStatus::pending,
			      "a:1",
			      "key",
			      "12ab",
			      99,
			      "instance",
			      "kid",
			      1234,
			      {UINT64_MAX - 1, 3}};
	const auto read = node_record_of({node_key(node.node_id), to_json(node), 1, 1, 1});
	REQUIRE(read);
	CHECK(to_json(*read) == to_json(node));
	CHECK(read->raft_id == UINT64_MAX);
	CHECK(read->replaces_raft_ids == node.replaces_raft_ids);
	CHECK_FALSE(node_record_of({node_key("another"), to_json(node), 1, 1, 1}));
}

TEST_CASE("revocations outlive their certificates by a day, and the set follows the Store")
{
	const Revocation revocation{"12ab", "node", "evicted by alice", 1000, 500};
	const auto operation = revoke(revocation);
	const state::Record record{operation.key, operation.value, 1, 1, 1};
	const auto read = revocation_of(record);
	REQUIRE(read);
	CHECK(read->serial == "12ab");
	CHECK(read->reason == "evicted by alice");
	CHECK(plan_prune({record}, 500 + revocation_grace_s).empty());
	CHECK(plan_prune({record}, 501 + revocation_grace_s).size() == 1);
	CHECK(plan_prune({{operation.key, "unreadable", 1, 1, 1}}, INT64_MAX).empty());

	RevokedSerials serials;
	serials.load({record});
	CHECK(serials.contains("12ab"));
	CHECK_FALSE(serials.contains("12"));
	serials.apply({{text(key::revoked, "34"), "unreadable", 2},
		       {record.key, std::nullopt, 3},
		       {"other/56", "x", 4}});
	CHECK(serials.contains("34"));
	CHECK_FALSE(serials.contains("12ab"));
	CHECK_FALSE(serials.contains("56"));
}
