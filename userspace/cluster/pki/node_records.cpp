// Converts node records to and from JSON, and plans the transactions that change their status.
#include "cluster/pki/node_records.h"

#include "base/address.h"
#include "base/json_fields.h"
#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/pki/revocations.h"
#include "base/crypto/crypto.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

std::optional<NodeStatus> status_of(std::string_view name)
{
	for (const NodeStatus status : {NodeStatus::pending, NodeStatus::active, NodeStatus::removed})
		if (name == name_of(status))
			return status;
	return std::nullopt;
}

state::Operation retire(std::uint64_t raft_id, std::string_view node_id, std::int64_t now_ms)
{
	return state::put(retired_key(raft_id),
			  json_fields::Writer().set("node_id", node_id).set("retired_ms", now_ms).json());
}

void retire_predecessors(const NodeRecord &node, const std::vector<std::uint64_t> &spared,
			 std::int64_t now_ms, std::vector<state::Operation> &operations)
{
	for (const std::uint64_t before : node.replaces_raft_ids)
		if (std::ranges::find(spared, before) == spared.end())
			operations.push_back(retire(before, node.node_id, now_ms));
}

} // namespace

std::string_view name_of(NodeStatus status)
{
	switch (status) {
	case NodeStatus::pending:
		return "pending";
	case NodeStatus::active:
		return "active";
	case NodeStatus::removed:
		return "removed";
	}
	return "unknown";
}

std::string node_key(std::string_view node_id)
{
	return text(key::nodes, node_id);
}

std::string retired_key(std::uint64_t raft_id)
{
	return text(key::retired, raft_id);
}

std::string to_json(const NodeRecord &record)
{
	std::vector<std::string> replaced;
	for (const std::uint64_t raft_id : record.replaces_raft_ids)
		replaced.push_back(text(raft_id));
	return json_fields::Writer()
		.set("node_id", record.node_id)
		.set_decimal("raft_id", record.raft_id)
		.set_decimal("incarnation", record.incarnation)
		.set("role", name_of(record.role))
		.set("status", name_of(record.status))
		.set("endpoint", record.endpoint)
		.set("public_key", crypto::to_base64(record.public_key))
		.set("serial", record.serial)
		.set("not_after_s", record.not_after_s)
		.set("instance_id", record.instance_id)
		.set("kid", record.kid)
		.set("joined_ms", record.joined_ms)
		.set("replaces_raft_ids", replaced)
		.set("join_endpoint", record.join_endpoint)
		.json();
}

Result<NodeRecord> node_record_of(const state::Record &record)
{
	json_fields::Reader fields(record.value, text("node record: ", record.key));
	const auto role = role_of(fields.text("role"));
	const auto status = status_of(fields.text("status"));
	NodeRecord node{
		.node_id = fields.text("node_id"),
		.raft_id = fields.decimal("raft_id"),
		.incarnation = fields.decimal("incarnation"),
		.role = role.value_or(Role::data_plane),
		.status = status.value_or(NodeStatus::removed),
		.endpoint = fields.text("endpoint"),
		.public_key = fields.decoded("public_key", crypto::from_base64),
		.serial = fields.text("serial"),
		.not_after_s = fields.number("not_after_s"),
		.instance_id = fields.text("instance_id"),
		.kid = fields.text("kid"),
		.joined_ms = fields.number("joined_ms"),
	};
	node.join_endpoint = fields.text_or("join_endpoint", "");
	for (const auto &replaced : fields.list("replaces_raft_ids")) {
		const auto raft_id = parse_number(replaced, UINT64_MAX);
		if (!raft_id)
			fields.refuse("replaces_raft_ids");
		node.replaces_raft_ids.push_back(raft_id.value_or(0));
	}
	if (!role)
		fields.refuse("role");
	if (!status)
		fields.refuse("status");
	if (node_key(node.node_id) != record.key)
		fields.refuse("node_id");
	NW_TRY(fields.check());
	return node;
}

Result<std::vector<NodeRecord>> node_records_of(const std::vector<state::Record> &records)
{
	std::vector<NodeRecord> nodes;
	for (const auto &record : records) {
		auto node = NW_TRY(node_record_of(record));
		nodes.push_back(std::move(node));
	}
	return nodes;
}

std::vector<std::uint64_t> raft_ids_of(const std::vector<NodeRecord> &nodes)
{
	std::vector<std::uint64_t> raft_ids;
	for (const NodeRecord &node : nodes)
		if (node.status != NodeStatus::removed)
			raft_ids.push_back(node.raft_id);
	return raft_ids;
}

bool is_same_endpoint(std::string_view one, std::string_view other)
{
	const auto first = parse_node_endpoint(one), second = parse_node_endpoint(other);
	if (!first || !second)
		return one == other;
	return first->host == second->host && first->port == second->port;
}

Result<std::vector<state::Operation>> plan_activation(const state::Record &record, std::uint64_t raft_id,
						      std::int64_t now_ms, const Formers &formers)
{
	auto node = NW_TRY(node_record_of(record));
	if (node.raft_id != raft_id || node.status == NodeStatus::removed)
		return fail(ErrorKind::conflict,
			    text("node ", node.node_id, ": raft id ", raft_id, " is not the one of its ",
				 name_of(node.status), " record, ", node.raft_id,
				 ": it has since rejoined or been removed"));
	std::vector<state::Operation> operations{state::require(record.key, record.revision)};
	retire_predecessors(node, formers.spared, now_ms, operations);
	for (const state::Record &former : formers.evicted) {
		const auto eviction = NW_TRY(plan_eviction(
			former, text("replaced by node ", node.node_id, ", which joined at its address"),
			now_ms, formers.spared));
		operations.insert(operations.end(), eviction.begin(), eviction.end());
	}
	node.status = NodeStatus::active;
	node.replaces_raft_ids.clear();
	operations.push_back(state::put(record.key, to_json(node)));
	return operations;
}

Result<std::vector<state::Operation>> plan_eviction(const state::Record &record, std::string_view reason,
						    std::int64_t now_ms,
						    const std::vector<std::uint64_t> &spared)
{
	auto node = NW_TRY(node_record_of(record));
	std::vector<state::Operation> operations{
		state::require(record.key, record.revision),
		retire(node.raft_id, node.node_id, now_ms),
		revoke({node.serial, node.node_id, std::string(reason), now_ms, node.not_after_s}),
		state::erase(text(key::node_root_keys, node.node_id)),
	};
	retire_predecessors(node, spared, now_ms, operations);
	node.status = NodeStatus::removed;
	operations.push_back(state::put(record.key, to_json(node)));
	return operations;
}

} // namespace neuwerk::cluster
