// The transaction that begins an epoch, and the two openings of the Store around it.
#include "cluster/raft/new_epoch.h"

#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/pki/authority.h"
#include "cluster/pki/pki.h"
#include "base/crypto/pki.h"

#include <algorithm>
#include <iterator>

namespace neuwerk::cluster {

namespace {

using Operations = std::vector<state::Operation>;

struct Plan {
	NewEpoch result;
	Operations operations;
};

Result<RootKey> root_key_of(const state::Store &store, const Founder &founder)
{
	if (founder.root_key)
		return *founder.root_key;
	const auto copy = store.get(text(key::node_root_keys, founder.node_id));
	if (!copy)
		return std::unexpected(copy.error());
	if (!*copy)
		return fail(ErrorKind::not_found, text("root key: the records hold no copy for node ",
						       founder.node_id, ": restore from a backup"));
	return root_key_of_node(founder.node_id, founder.key_pem, (*copy)->value);
}

// This node's life before, where it had one, ends as that of the others.
Result<Operations> remove_everybody(const state::Store &store, std::uint64_t epoch, std::int64_t now_ms)
{
	const auto records = store.list(key::nodes);
	if (!records)
		return std::unexpected(records.error());
	Operations all{state::erase(std::string(key::plan))};
	for (const state::Record &record : *records) {
		const auto node = node_record_of(record);
		if (!node)
			return std::unexpected(node.error());
		if (node->role != Role::voter || node->status == NodeStatus::removed)
			continue;
		auto evicted = plan_eviction(record, text("restored as epoch ", epoch), now_ms);
		if (!evicted)
			return evicted;
		std::ranges::move(*evicted, std::back_inserter(all));
	}
	return all;
}

Result<Operations> admit_founder(const Founder &founder, const RootKey &root, const Plan &plan,
				 std::int64_t now_ms)
{
	const auto facts = crypto::certificate_facts(plan.result.tls.certificate_pem);
	if (!facts)
		return std::unexpected(facts.error());
	auto copy = root_key_for_node(root, founder.node_id, facts->public_key);
	if (!copy)
		return std::unexpected(copy.error());
	const NodeRecord record{.node_id = founder.node_id,
				.raft_id = plan.result.raft_id,
				.incarnation = founder.incarnation,
				.role = Role::voter,
				.status = NodeStatus::active,
				.endpoint = founder.endpoint,
				.public_key = facts->public_key,
				.serial = facts->serial,
				.not_after_s = facts->leaf.validity.until_s,
				.instance_id = founder.instance_id,
				.kid = "",
				.joined_ms = now_ms};
	return Operations{state::put(node_key(founder.node_id), to_json(record)),
			  state::put(text(key::node_root_keys, founder.node_id), *copy),
			  state::put(std::string(key::epoch), text(plan.result.epoch))};
}

Result<Plan> plan_epoch(state::Store &store, const Founder &founder, const BootstrapTokens &tokens,
			std::int64_t now_ms)
{
	const auto cluster_id = store.get(key::cluster_id);
	const auto copies = store.list(key::token_root_keys);
	if (!cluster_id || !copies)
		return std::unexpected(cluster_id ? copies.error() : cluster_id.error());
	if (!*cluster_id)
		return fail(ErrorKind::conflict, "new epoch: these are the records of a standalone node");
	const auto endpoint = parse_node_endpoint(founder.endpoint);
	const auto public_key = crypto::public_key_of(founder.key_pem);
	if (!endpoint || !public_key)
		return std::unexpected(endpoint ? public_key.error() : endpoint.error());
	const auto authority =
		open_authority(*leader_records_of(store), [&] { return root_key_of(store, founder); });
	if (!authority)
		return std::unexpected(authority.error());

	Plan plan;
	NewEpoch &next = plan.result;
	next.cluster_id = (*cluster_id)->value;
	// Not just the next number: two restorations of one backup would have the same, and a member of the
	// first could slip into the second with other records.
	next.epoch = std::max(authority->epoch + 1, static_cast<std::uint64_t>(now_ms / 1000));
	next.raft_id = raft_id_of(next.cluster_id, founder.node_id, founder.incarnation);
	auto certificate =
		certify_node(authority->ca, {next.cluster_id, founder.node_id, Role::voter, next.epoch},
			     {endpoint->host}, *public_key, now_ms / 1000, founder.certificate_life_s);
	if (!certificate)
		return std::unexpected(certificate.error());
	next.tls = {founder.key_pem, std::move(*certificate), authority->ca.certificate_pem};

	auto operations = remove_everybody(store, next.epoch, now_ms);
	if (!operations)
		return std::unexpected(operations.error());
	auto admitted = admit_founder(founder, authority->root, plan, now_ms);
	if (!admitted)
		return std::unexpected(admitted.error());
	std::ranges::move(*admitted, std::back_inserter(*operations));
	std::ranges::move(plan_reseal(authority->root, tokens, *copies).operations,
			  std::back_inserter(*operations));
	plan.operations = std::move(*operations);
	return plan;
}

} // namespace

// A copy is a cluster of one under any id. Which one is this node's depends on what the records say.
Result<NewEpoch> begin_epoch(state::Options options, const Founder &founder, const BootstrapTokens &tokens,
			     std::int64_t now_ms)
{
	auto store = state::Store::open(options);
	if (!store)
		return std::unexpected(store.error());
	auto plan = plan_epoch(**store, founder, tokens, now_ms);
	if (!plan)
		return std::unexpected(plan.error());
	if (const auto written = (*store)->write({std::move(plan->operations), "restore"}); !written)
		return std::unexpected(written.error());
	store->reset();
	options.node = plan->result.raft_id;
	options.adopt = true;
	if (const auto adopted = state::Store::open(options); !adopted)
		return std::unexpected(adopted.error());
	return std::move(plan->result);
}

} // namespace neuwerk::cluster
