// The members as their records and their certificates name them.
#include "cluster/raft/directory.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/pki/pki.h"
#include "base/crypto/pki.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

std::unexpected<Error> refuse(std::string_view why)
{
	return fail(ErrorKind::forbidden, text("peer certificate: ", why));
}

} // namespace

Directory::Directory(std::string cluster_id, std::uint64_t epoch, const std::vector<KnownMember> &told)
    : cluster_id_(std::move(cluster_id)), epoch_(epoch)
{
	for (const KnownMember &member : told)
		nodes_[member.node_id] = {member.raft_id, member.endpoint, member.join_endpoint, {}};
}

void Directory::learn(const std::vector<KnownMember> &told)
{
	const std::lock_guard lock(mutex_);
	for (const KnownMember &member : told) {
		const auto known = nodes_.find(member.node_id);
		if (known != nodes_.end() && known->second.raft_id == member.raft_id)
			continue;
		nodes_[member.node_id] = {member.raft_id, member.endpoint, member.join_endpoint, {}};
		version_++;
	}
}

void Directory::load(const std::vector<state::Record> &nodes, const std::vector<state::Record> &revoked)
{
	revoked_.load(revoked);
	for (const state::Record &record : nodes)
		learn(record.key, record.value);
}

void Directory::on_nodes(const std::vector<state::Change> &changes)
{
	for (const state::Change &change : changes)
		learn(change.key, change.value);
}

void Directory::on_revoked(const std::vector<state::Change> &changes)
{
	revoked_.apply(changes);
	const std::lock_guard lock(mutex_);
	version_++;
}

void Directory::learn(const std::string &key, const std::optional<std::string> &value)
{
	const std::string node_id = key.substr(key::nodes.size());
	const std::lock_guard lock(mutex_);
	version_++;
	if (!value) {
		nodes_.erase(node_id);
		return;
	}
	const auto record = node_record_of({.key = key, .value = *value});
	if (!record) {
		log::error(record.error().what);
		return;
	}
	if (record->status == NodeStatus::removed || record->role != Role::voter)
		nodes_.erase(node_id);
	else
		nodes_[node_id] = {record->raft_id, record->endpoint, record->join_endpoint,
				   record->public_key};
}

Result<consensus::NodeId> Directory::identify(const std::string &certificate_pem) const
{
	const auto facts = crypto::certificate_facts(certificate_pem);
	if (!facts)
		return refuse(facts.error().what);
	const auto subject = subject_of(*facts);
	if (!subject)
		return std::unexpected(subject.error());
	if (subject->cluster_id != cluster_id_)
		return refuse(text("of cluster ", subject->cluster_id, ", this is ", cluster_id_));
	if (subject->epoch != epoch_)
		return refuse(
			text("of node ", subject->node_id, " in epoch ", subject->epoch,
			     " of the cluster, this one is in epoch ", epoch_,
			     ": the cluster was restored: `neuwerkctl node reset-identity` on the node of "
			     "the older epoch, then let it join"));
	if (subject->role != Role::voter)
		return refuse(text("of a ", name_of(subject->role), ", only voters may speak here"));
	if (revoked_.contains(facts->serial))
		return refuse(text("revoked, of node ", subject->node_id));
	const std::lock_guard lock(mutex_);
	const auto known = nodes_.find(subject->node_id);
	if (known == nodes_.end())
		return refuse(text("of node ", subject->node_id, ", which is no member here"));
	if (!known->second.public_key.empty() && known->second.public_key != facts->public_key)
		return refuse(text("of node ", subject->node_id, ", which has another key"));
	return known->second.raft_id;
}

bool Directory::is_member(consensus::NodeId node) const
{
	const std::lock_guard lock(mutex_);
	return std::ranges::any_of(nodes_,
				   [node](const auto &known) { return known.second.raft_id == node; });
}

std::optional<consensus::NodeId> Directory::raft_id_of(const std::string &node_id) const
{
	const std::lock_guard lock(mutex_);
	const auto found = nodes_.find(node_id);
	return found == nodes_.end() ? std::nullopt : std::optional(found->second.raft_id);
}

std::optional<std::string> Directory::node_id_of(consensus::NodeId raft_id) const
{
	const std::lock_guard lock(mutex_);
	for (const auto &[node_id, known] : nodes_)
		if (known.raft_id == raft_id)
			return node_id;
	return std::nullopt;
}

std::map<consensus::NodeId, std::string> Directory::endpoints(consensus::NodeId self) const
{
	std::map<consensus::NodeId, std::string> endpoints;
	const std::lock_guard lock(mutex_);
	for (const auto &[node_id, known] : nodes_)
		if (known.raft_id != self)
			endpoints[known.raft_id] = known.endpoint;
	return endpoints;
}

std::vector<KnownMember> Directory::members() const
{
	std::vector<KnownMember> members;
	const std::lock_guard lock(mutex_);
	for (const auto &[node_id, known] : nodes_)
		members.push_back({.node_id = node_id,
				   .raft_id = known.raft_id,
				   .endpoint = known.endpoint,
				   .join_endpoint = known.join_endpoint});
	return members;
}

std::uint64_t Directory::version() const
{
	const std::lock_guard lock(mutex_);
	return version_;
}

} // namespace neuwerk::cluster
