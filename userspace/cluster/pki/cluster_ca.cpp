// Creates, decrypts and uses the cluster's certificate authority.
#include "cluster/pki/cluster_ca.h"

#include "base/node_endpoint.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

#include <algorithm>
#include <cstdlib>

namespace neuwerk::cluster {

namespace {

state::Operation first(std::string_view key)
{
	return state::require(std::string(key), 0);
}

} // namespace

std::int64_t backdate_of(std::int64_t life_s)
{
	constexpr std::int64_t longest_s = std::int64_t{2} * 86'400;
	constexpr std::int64_t share = 45; // 2 of 90 days; proportional, because the renewal time is too
	return std::clamp(life_s / share, certificate_backdate_s, longest_s);
}

Result<> check_dating_clock(const std::vector<std::int64_t> &ahead_ms, std::int64_t life_s)
{
	std::vector<std::int64_t> distances_ms = ahead_ms;
	distances_ms.push_back(0); // its own
	std::ranges::sort(distances_ms, {}, [](std::int64_t each) { return std::abs(each); });
	// This clock and all closer ones form a majority.
	const std::int64_t behind_s = distances_ms[distances_ms.size() / 2] / 1000;
	if (std::abs(behind_s) <= backdate_of(life_s))
		return {};
	return fail(
		ErrorKind::unavailable,
		text("the leader's clock is ", std::abs(behind_s), " s ",
		     behind_s > 0 ? "behind" : "ahead of",
		     " the other members', who would not take its certificates: set the one that is wrong"));
}

Result<crypto::Issued> create_cluster_ca(std::string_view cluster_id, std::int64_t now_s)
{
	constexpr std::int64_t sane_s = sane_clock_ms / 1000;
	return crypto::create_ca(
		text("neuwerk cluster ", cluster_id),
		{std::min(now_s - backdate_of(ca_life_s), sane_s), std::max(now_s, sane_s) + ca_life_s});
}

Result<crypto::Issued> open_cluster_ca(const RootKey &root, const state::Record &certificate,
				       const state::Record &key)
{
	auto key_pem = NW_TRY(open_record(root, key));
	if (auto checked = crypto::check_ca_pair(certificate.value, key_pem); !checked)
		return fail(ErrorKind::corrupt, text("cluster CA: key mismatch: ", certificate.key, " and ",
						     key.key, ": ", checked.error().what));
	return crypto::Issued{certificate.value, std::move(key_pem)};
}

Result<std::string> certify_node(const crypto::Issued &ca, const NodeSubject &subject,
				 const std::vector<std::string> &names, std::string_view public_key,
				 std::int64_t now_s, std::int64_t life_s)
{
	auto ca_until_s = NW_TRY(crypto::not_after(ca.certificate_pem));
	if (ca_until_s <= now_s)
		return fail(ErrorKind::forbidden,
			    "cluster CA: its certificate has expired: `neuwerkctl cluster ca rotate`");
	crypto::Leaf leaf = leaf_of(subject);
	leaf.names = names;
	leaf.validity = {now_s - backdate_of(life_s), std::min(now_s + life_s, ca_until_s)};
	return crypto::issue_leaf(ca, public_key, leaf);
}

Result<Founding> found_cluster(const Founder &founder, const BootstrapTokens &tokens, std::int64_t now_ms)
{
	const std::int64_t now_s = now_ms / 1000;
	const std::string cluster_id = crypto::random_uuid();
	auto endpoint = NW_TRY(parse_node_endpoint(founder.endpoint));
	auto public_key = NW_TRY(crypto::public_key_of(founder.key_pem));
	auto ca = NW_TRY(create_cluster_ca(cluster_id, now_s));
	auto certificate =
		NW_TRY(certify_node(ca, {cluster_id, founder.node_id, Role::voter}, {endpoint.host},
				    public_key, now_s, founder.certificate_life_s));
	auto facts = NW_TRY(crypto::certificate_facts(certificate));
	const RootKey root = founder.root_key ? *founder.root_key : RootKey::random();
	auto own_copy = NW_TRY(root_key_for_node(root, founder.node_id, public_key));

	const std::uint64_t raft_id = raft_id_of(cluster_id, founder.node_id, founder.incarnation);
	const NodeRecord record{founder.node_id,
				raft_id,
				founder.incarnation,
				Role::voter,
				NodeStatus::active,
				founder.endpoint,
				public_key,
				facts.serial,
				facts.leaf.validity.until_s,
				founder.instance_id,
				"",
				now_ms};
	std::vector<state::Operation> operations{
		first(key::cluster_id),
		first(key::ca_certificate),
		state::put(std::string(key::cluster_id), cluster_id),
		state::put(std::string(key::feature_level), text(feature_level)),
		state::put(std::string(key::ca_certificate), ca.certificate_pem),
		state::put(node_key(founder.node_id), to_json(record)),
		state::put(text(key::node_root_keys, founder.node_id), own_copy),
	};
	for (auto &operation : put_sealed(root, key::ca_key, 0, ca.key_pem))
		operations.push_back(std::move(operation));
	for (auto &operation : plan_reseal(root, tokens, {}).operations)
		if (operation.kind == state::Operation::Kind::put) // a new cluster replaces any earlier copy
			operations.push_back(std::move(operation));
	return Founding{cluster_id, raft_id, root, TlsFiles{founder.key_pem, certificate, ca.certificate_pem},
			std::move(operations)};
}

} // namespace neuwerk::cluster
