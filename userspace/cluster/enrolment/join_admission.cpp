// Handles duplicate node ids, new incarnations of known nodes, and a full cluster.
#include "cluster/enrolment/join_admission.h"

#include "base/text.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

std::unexpected<JoinRefusal> refuse(JoinStatus status, std::string what)
{
	return std::unexpected(JoinRefusal{status, std::move(what)});
}

bool is_control_plane(const NodeRecord &node)
{
	return node.role == Role::voter && node.status != NodeStatus::removed;
}

std::expected<Admission, JoinRefusal> admit_again(const Applicant &applicant, const NodeRecord &known,
						  const std::function<bool(const NodeRecord &)> &is_alive)
{
	const bool is_retry = known.instance_id == applicant.instance_id;
	const bool is_same_key = known.public_key == applicant.public_key;
	if (!is_retry && is_alive(known))
		return refuse(JoinStatus::already_exists,
			      text("node id ", known.node_id, " is in use at ", known.endpoint,
				   ": was this machine cloned? `neuwerkctl node reset-identity` here"));
	// A pending ticket accepts another key, because its process may have died before saving the first
	// one. A request from the address of a silent node counts as that machine after the loss of its key.
	if (!is_retry && !is_same_key && known.status == NodeStatus::active &&
	    !is_same_endpoint(known.endpoint, applicant.endpoint))
		return refuse(JoinStatus::already_exists,
			      text("node id ", known.node_id, " is enrolled with another key at ",
				   known.endpoint,
				   ": if this machine lost its key, let it join at that address; otherwise "
				   "`neuwerkctl node reset-identity` here"));
	if (known.role != applicant.role && known.status == NodeStatus::active)
		return refuse(JoinStatus::failed_precondition,
			      text("node ", known.node_id, " is a ", name_of(known.role), ", not a ",
				   name_of(applicant.role), ": remove it from the cluster first"));
	// A member that only needs new certificates does not count as a second join.
	const bool is_known = is_same_key && known.raft_id == applicant.raft_id;
	Admission admission{known.status, known.replaces_raft_ids, is_retry || is_known, std::nullopt};
	if (known.raft_id != applicant.raft_id) {
		admission.status = NodeStatus::pending;
		admission.replaces_raft_ids.push_back(known.raft_id);
	}
	if (!is_same_key)
		admission.superseded_serial = known.serial;
	return admission;
}

} // namespace

JoinRefusal refusal_of_removed(const std::string &node_id, const std::vector<NodeRecord> &nodes)
{
	std::string successor;
	if (const auto removed = std::ranges::find(nodes, node_id, &NodeRecord::node_id);
	    removed != nodes.end())
		for (const NodeRecord &node : nodes)
			if (is_control_plane(node) && node.node_id != node_id &&
			    is_same_endpoint(node.endpoint, removed->endpoint))
				successor = text("; node ", node.node_id, " has its address ", node.endpoint,
						 " now");
	return {JoinStatus::permission_denied,
		text("node ", node_id, " was removed from this cluster", successor,
		     ": `neuwerkctl node reset-identity` makes it a new one")};
}

JoinRefusal refusal_of_retired(const Applicant &applicant, const std::vector<NodeRecord> &nodes)
{
	const auto known = std::ranges::find(nodes, applicant.node_id, &NodeRecord::node_id);
	if (known == nodes.end() || known->status == NodeStatus::removed ||
	    known->raft_id == applicant.raft_id)
		return refusal_of_removed(applicant.node_id, nodes);
	return {JoinStatus::forgotten,
		text("node ", applicant.node_id, " has joined anew since, as raft id ", known->raft_id)};
}

std::expected<std::vector<std::uint64_t>, JoinRefusal>
predecessors_of(const Applicant &applicant, const std::vector<NodeRecord> &nodes,
		const std::function<bool(const NodeRecord &)> &is_alive)
{
	std::vector<std::uint64_t> raft_ids;
	for (const NodeRecord &node : nodes) {
		if (!is_control_plane(node) || node.node_id == applicant.node_id ||
		    !is_same_endpoint(node.endpoint, applicant.endpoint))
			continue;
		if (is_alive(node))
			return refuse(JoinStatus::failed_precondition,
				      text("node ", node.node_id, " answers at ", node.endpoint,
					   ": set cluster.advertise here to an address of this machine"));
		raft_ids.push_back(node.raft_id);
		raft_ids.insert(raft_ids.end(), node.replaces_raft_ids.begin(), node.replaces_raft_ids.end());
	}
	return raft_ids;
}

std::expected<Admission, JoinRefusal> admit(const Applicant &applicant, const std::vector<NodeRecord> &nodes,
					    const std::function<bool(const NodeRecord &)> &is_alive)
{
	for (const auto &node : nodes)
		if (node.raft_id == applicant.raft_id && node.node_id != applicant.node_id)
			return refuse(
				JoinStatus::failed_precondition,
				text("raft id ", applicant.raft_id, " belongs to node ", node.node_id,
				     ": remove the incarnation file on this node to generate a new id"));
	const auto known = std::ranges::find(nodes, applicant.node_id, &NodeRecord::node_id);
	Admission admission{NodeStatus::pending, {}, false, std::nullopt};
	if (known != nodes.end()) {
		if (known->status == NodeStatus::removed)
			return std::unexpected(refusal_of_removed(known->node_id, nodes));
		admission = NW_TRY(admit_again(applicant, *known, is_alive));
	}
	if (applicant.role != Role::voter) {
		admission.status = NodeStatus::active;
		return admission;
	}
	const auto formers = NW_TRY(predecessors_of(applicant, nodes, is_alive));
	std::vector<std::uint64_t> &replaced = admission.replaces_raft_ids;
	if (admission.status == NodeStatus::pending) // a member that only moved replaces no other node
		for (const std::uint64_t raft_id : formers)
			if (std::ranges::find(replaced, raft_id) == replaced.end())
				replaced.push_back(raft_id);
	const auto counts = [&](const NodeRecord &node) {
		return is_control_plane(node) && node.node_id != applicant.node_id &&
		       std::ranges::find(replaced, node.raft_id) == replaced.end();
	};
	if (static_cast<std::size_t>(std::ranges::count_if(nodes, counts)) >= store_node_limit_count)
		return refuse(JoinStatus::failed_precondition,
			      text("the cluster has ", store_node_limit_count,
				   " control-plane nodes, which is its limit: remove one first"));
	return admission;
}

} // namespace neuwerk::cluster
