// Declares the API's interface to a Raft cluster: its state, request forwarding and administration. A
// standalone node does not use it.
#pragma once

#include "api/http/http.h"
#include "base/result.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::api {

// A complete request that one node forwards to another, with the caller's credentials.
struct PassedRequest {
	std::string method; // as sent, "HEAD"
	Request request;
	bool is_local = false;     // It arrived on the Unix socket of the forwarding node.
	bool is_retryable = false; // the sender may repeat it at the next leader
};

// This node's Raft state, read from memory.
struct RaftView {
	bool leads = false;
	std::string leader;      // node id, UUID; empty: none is known
	std::uint64_t index = 0; // applied here
};

// A member as its record and the leader's progress show it.
struct ClusterNode {
	std::string node_id;  // UUID
	std::string raft_id;  // decimal
	std::string endpoint; // of the cluster listener, "host:port"
	std::string role;     // leader, follower, learner
	bool is_voter = false;
	bool is_self = false;
	std::string status;                    // pending, active, removed
	std::optional<std::uint64_t> matched;  // on the leader
	bool connected = false;                // a stream to it is open, or it is this node
	std::optional<std::int64_t> expires_s; // of its certificate, Unix time
	std::optional<std::uint64_t> heard_ms; // round trip; nullopt: unknown
	// The offset of its wall clock from the median of all members; nullopt: not reported yet.
	std::optional<std::int64_t> clock_offset_ms = {};
	std::string last_error;         // of the link to it
	std::string join_endpoint = {}; // of its join listener; empty: not reported yet
	// The policy revision that its dataplane enforces; nullopt: not reported yet.
	std::optional<std::uint64_t> enforced_revision = {};
	std::string policy_fault = {}; // why that is not the newest; empty: it is, or the lag is brief
	std::string version = {};      // of its neuwerkd; empty: unknown
};

struct ClusterState {
	std::string cluster_id; // UUID
	std::string self;       // node id, UUID
	RaftView raft_view;
	std::uint64_t term = 0, last_index = 0, commit_index = 0;
	std::uint64_t epoch = 1;
	std::size_t voter_count = 0, quorum = 0;
	std::size_t losses_survived = 0;     // the failure tolerance: any this many further voters can fail
	std::uint64_t lag_limit_entries = 0; // the largest lag at which a voter still counts for `ha`
	std::uint64_t policy_revision = 0;   // the newest that any member has reported
	std::string plan;                    // the membership change in progress; empty: none
	std::vector<ClusterNode> nodes;      // the leader first, then by node id; without removed ones
	std::vector<std::string> removed;    // node ids (UUID): refused until they join as new nodes
	std::vector<std::string> warnings;

	[[nodiscard]] std::size_t connected_voter_count() const
	{
		return static_cast<std::size_t>(std::ranges::count_if(
			nodes, [](const ClusterNode &node) { return node.is_voter && node.connected; }));
	}
};

// Safe from every thread.
class Cluster {
public:
	virtual ~Cluster() = default;

	[[nodiscard]] virtual RaftView raft_view() const = 0; // microseconds; never waits
	// Waits until this node leads or knows a leader other than `last` ("": any), and returns raft_view().
	// The timeout is 250 ms, which exceeds the time of a leadership transfer.
	[[nodiscard]] virtual RaftView await_leader(const std::string &last) const = 0;
	[[nodiscard]] virtual std::uint64_t applied_index() const = 0; // of this node, now; nanoseconds
	// Asks that node for the client address of its API, such as "https://10.0.0.1:8443".
	[[nodiscard]] virtual Result<std::string> address_of(const std::string &node_id) = 0;
	// Forwards a request and returns the peer's response or stream, whatever its status. Fails with
	// unavailable if the peer is unreachable (502). Fails with conflict if the peer is no longer the
	// leader and did nothing, so the caller may try the next leader. A timeout is a Response with 504.
	[[nodiscard]] virtual Result<Response> pass(const std::string &node_id,
						    const PassedRequest &passed) = 0;
	[[nodiscard]] virtual Result<ClusterState> state() const = 0;
	// Confirms with a quorum that this node still leads and has applied every write that was acknowledged
	// before the call (ReadIndex). Returns false without a quorum.
	[[nodiscard]] virtual bool confirm_leadership() = 0;
	// Waits until this node has applied `index`, at most 2 s.
	[[nodiscard]] virtual bool wait_for(std::uint64_t index) = 0;
	// Waits at most 2 s until every reachable member enforces this policy revision. Returns a line with
	// the node id (UUID) and the reason for each member that does not.
	[[nodiscard]] virtual std::vector<std::string> wait_for_policy(std::uint64_t revision) = 0;

	// These two run on the leader. An id is a node id (UUID or decimal) or a Raft id. They return the
	// node ids of the resulting voters.
	[[nodiscard]] virtual Result<std::vector<std::string>>
	remove_member(const std::string &id, bool force, const std::string &actor) = 0;
	[[nodiscard]] virtual Result<std::vector<std::string>>
	replace_voters(const std::vector<std::string> &ids, bool force, const std::string &actor) = 0;
	// Serves `neuwerkctl cluster token`, `ca`, `cert` and `plan`, with JSON in and out. The verbs are
	// "token-list", "token-reseal", "token-drop", "ca-show", "ca-rotate", "cert-renew" and "plan-clear".
	[[nodiscard]] virtual Result<std::string>
	administer(const std::string &verb, const std::string &argument, const std::string &actor) = 0;
};

} // namespace neuwerk::api
