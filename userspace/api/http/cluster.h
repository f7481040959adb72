// The cluster as the API sees it: who answers a request, and how it gets there. A standalone appliance has
// none.
#pragma once

#include "api/http/http.h"
#include "base/result.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::api {

// A request as one node passes it on to another: whole, with the caller's credentials.
struct PassedRequest {
	std::string method; // as sent, "HEAD"
	Request request;
	bool is_local = false;     // it came by the Unix socket of the node that passes it on
	bool is_retryable = false; // the sender may repeat it at the next leader
};

// Where this node stands, from memory.
struct Standing {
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
	bool connected = false;                // a stream to it stands, or it is this node
	std::optional<std::int64_t> expires_s; // of its certificate, Unix time
	std::optional<std::uint64_t> heard_ms; // round trip; nullopt: unknown
	// Of its wall clock from the middle one of all members; nullopt: not heard yet.
	std::optional<std::int64_t> clock_offset_ms = {};
	std::string last_error;         // of the link to it
	std::string join_endpoint = {}; // of its join listener; empty: it has not told it yet
	// Of the policy, that its dataplane judges packets by; nullopt: not heard yet.
	std::optional<std::uint64_t> enforced_revision = {};
	std::string policy_fault = {}; // why that is not the newest; empty: it is, or only just not
	std::string version = {};      // of its neuwerkd; empty: unknown
};

struct ClusterState {
	std::string cluster_id; // UUID
	std::string self;       // node id, UUID
	Standing standing;
	std::uint64_t term = 0, last_index = 0, commit_index = 0;
	std::uint64_t epoch = 1;
	std::size_t voter_count = 0, quorum = 0;
	std::size_t losses_survived = 0;     // of further voters, whichever they are, and writes go on
	std::uint64_t lag_limit_entries = 0; // what a voter may lack and still counts for `ha`
	std::uint64_t policy_revision = 0;   // of the newest policy that any member has told of
	std::string plan;                    // what change of the members is under way; empty: none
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

	[[nodiscard]] virtual Standing standing() const = 0; // microseconds; never waits
	// Waits until this node leads or knows another leader than `last` ("": any), at most 250 ms: so long
	// a hand-over takes and more. Then as standing().
	[[nodiscard]] virtual Standing next_standing(const std::string &last) const = 0;
	[[nodiscard]] virtual std::uint64_t applied_index() const = 0; // of this node, now; nanoseconds
	// Where clients reach that node's API, "https://10.0.0.1:8443"; asks it.
	[[nodiscard]] virtual Result<std::string> address_of(const std::string &node_id) = 0;
	// Passes a request on and brings the answer back, whatever it says; its stream is the peer's.
	// Errors: unavailable (the peer cannot be reached: 502), conflict (it leads no longer and did
	// nothing: the next leader may be asked); timed_out is a 504 in the Response.
	[[nodiscard]] virtual Result<Response> pass(const std::string &node_id,
						    const PassedRequest &passed) = 0;
	[[nodiscard]] virtual Result<ClusterState> state() const = 0;
	// On the leader: whether it still leads and shows all that was acknowledged anywhere before the call
	// (ReadIndex). Asks a majority; false when none answers.
	[[nodiscard]] virtual bool confirm_leadership() = 0;
	// Waits until this node has applied `index`, at most 2 s.
	[[nodiscard]] virtual bool wait_for(std::uint64_t index) = 0;
	// Waits until every member that answers enforces this revision of the policy, at most 2 s. Who does
	// not then, a line each: the node id (UUID) and why.
	[[nodiscard]] virtual std::vector<std::string> wait_for_policy(std::uint64_t revision) = 0;

	// On the leader, spec/http-api §5.13. Ids as people write them: UUID or decimal, of the node or its
	// raft id. The answer: node ids of the voters that will be.
	[[nodiscard]] virtual Result<std::vector<std::string>>
	remove_member(const std::string &id, bool force, const std::string &actor) = 0;
	[[nodiscard]] virtual Result<std::vector<std::string>>
	replace_voters(const std::vector<std::string> &ids, bool force, const std::string &actor) = 0;
	// What neuwerkctl cluster token, ca, cert and plan ask: verb "token-list", "token-reseal",
	// "token-drop", "ca-show", "ca-rotate", "cert-renew", "plan-clear"; JSON in and out.
	[[nodiscard]] virtual Result<std::string>
	administer(const std::string &verb, const std::string &argument, const std::string &actor) = 0;
};

} // namespace neuwerk::api
