// Who the members are, in memory: for every handshake and for whom to keep a stream to.
#pragma once

#include "cluster/enrolment/enrolment.h"
#include "cluster/pki/pki.h"
#include "store/consensus/message.h"
#include "store/state/state.h"

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::cluster {

// Safe from every thread. Kept current by the Store's watchers; until this node has an image of the records,
// it knows the members that it was told when it joined.
class Directory {
public:
	Directory(std::string cluster_id, std::uint64_t epoch, const std::vector<KnownMember> &told);

	void load(const std::vector<state::Record> &nodes, const std::vector<state::Record> &revoked);
	void on_nodes(const std::vector<state::Change> &changes);
	void on_revoked(const std::vector<state::Change> &changes);

	// Members that the cluster names and the records here do not yet.
	void learn(const std::vector<KnownMember> &told);

	// The member that this certificate (PEM, its signature already checked) names. Fails with forbidden:
	// of another cluster or epoch, no voter's, revoked, of a node that is unknown or removed, or for
	// another key than the member's: who was evicted may still have the CA's key, but not the others'
	// own.
	[[nodiscard]] Result<consensus::NodeId> identify(const std::string &certificate_pem) const;
	[[nodiscard]] bool is_member(consensus::NodeId node) const;
	// nullopt: unknown or removed.
	[[nodiscard]] std::optional<consensus::NodeId> raft_id_of(const std::string &node_id) const;
	[[nodiscard]] std::optional<std::string> node_id_of(consensus::NodeId raft_id) const;
	// Of everybody but `self`, "host:port".
	[[nodiscard]] std::map<consensus::NodeId, std::string> endpoints(consensus::NodeId self) const;
	[[nodiscard]] std::vector<KnownMember> members() const;
	// Counts up with every change of the above.
	[[nodiscard]] std::uint64_t version() const;

private:
	struct Known {
		consensus::NodeId raft_id;
		std::string endpoint, join_endpoint;
		std::string public_key; // empty: not told
	};
	void learn(const std::string &key, const std::optional<std::string> &value);

	const std::string cluster_id_;
	const std::uint64_t epoch_;
	RevokedSerials revoked_;
	mutable std::mutex mutex_;           // over what follows
	std::map<std::string, Known> nodes_; // by node id
	std::uint64_t version_ = 1;
};

} // namespace neuwerk::cluster
