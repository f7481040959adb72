// A node as a member of the Store's cluster: identity, enrolment, transport and join listener around a Store.
//
//   start ─► enrolled? ─ no, knows others ─► join ──┐
//                      ─ no, knows nobody ─► found ─┼─► Store under its raft id ─► transport, listener
//                      ─ yes ───────────────────────┘
//
// An enrolled node asks nobody before it starts (F24). A node that founds takes over the Store of a
// standalone node as it is: its log goes on.
#pragma once

#include "base/address.h"
#include "base/files.h"
#include "cluster/raft/forwarding/forwarding.h"
#include "cluster/raft/leader_silence.h"
#include "cluster/pki/pki.h"
#include "cluster/raft/transport/transport.h"
#include "store/state/state.h"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

class Administration;

struct MemberOptions {
	std::string data_directory; // tls/, incarnation, members and staging/ below it; 0700
	std::string node_id_path, token_path;
	Endpoint bind;         // the cluster listener
	Endpoint join_bind;    // the join listener
	std::string advertise; // "host:port" of the cluster listener, as the others reach it
	std::vector<std::string>
		seeds;        // join listeners of others; empty: this node founds, unless it was a member
	state::Options store; // node, bootstrap, adopt and send are filled here
	std::function<std::int64_t()> now_ms; // Unix time
	// Waits between attempts to join; false: the process stops, give up.
	std::function<bool(std::chrono::milliseconds)> wait;
	// The Store is damaged and set aside, and this node joins anew. May be empty.
	std::function<void(const Error &)> on_damage;
	// Why this node is no member yet: a line for each round of asking that failed. Empty: into the log.
	std::function<void(std::string_view)> on_waiting;
	// What the root key of a cluster is that this node founds: the key that its standalone Store was
	// sealed with, so that nothing has to be sealed anew. nullopt: a random one.
	std::optional<RootKey> root_key;
	// Answers requests to the API that other members pass on, also before start() has returned; empty:
	// UNIMPLEMENTED.
	ForwardingHandler on_forwarded;
	std::function<PolicyReport()> policy; // what the other members are told; any thread; may be empty
	std::size_t min_voters = 3;           // spec/http-api §5.13
	// Whoever joins beyond them stands by (spec/cluster.md §3.4.6).
	std::size_t desired_voters = 3;
	// What to add to now_ms() for the time of the members' majority, from how far the clock of each other
	// one is ahead. Joiners and their tokens are judged by it (F7). Empty: 0.
	std::function<std::int64_t(const std::vector<std::int64_t> &ahead_ms)> clock_correction_ms;
	// Of certificates that this node founds with or signs while it leads; tests shorten it.
	std::int64_t certificate_life_s = node_certificate_life_s;
	Duration leader_silence = leader_silence_first; // then it asks the others' join listeners; ditto
};

struct MemberIdentity {
	std::string node_id;    // UUID
	std::string cluster_id; // UUID
	consensus::NodeId raft_id = 0;
	std::uint64_t epoch = 1; // of the cluster, as this node's certificate has it
};

// Safe from every thread.
class Member {
public:
	// Blocks while it joins. Fails with what enrol() says, with conflict where the Store belongs to
	// another cluster, with forbidden for a token file that others may read.
	[[nodiscard]] static Result<std::unique_ptr<Member>> start(MemberOptions options, Files &files);
	~Member(); // stops

	[[nodiscard]] state::Store &store();
	[[nodiscard]] const MemberIdentity &identity() const;
	[[nodiscard]] std::vector<PeerStatus> peers() const;
	// The cluster root key, from this node's copy. not_found while a node that joined has no records yet.
	[[nodiscard]] Result<RootKey> root_key() const;
	// Whether the Store holds the cluster's records: a node that joined waits for the leader's first
	// entries.
	[[nodiscard]] bool has_records() const;
	[[nodiscard]] Administration &administration();
	// Node id → raft id and back, from the records; nullopt: unknown or removed.
	[[nodiscard]] std::optional<consensus::NodeId> raft_id_of(const std::string &node_id) const;
	[[nodiscard]] std::optional<std::string> node_id_of(consensus::NodeId raft_id) const;
	// Passes a request to the API on to another member. not_found: no such member; otherwise as
	// forward().
	[[nodiscard]] Result<ForwardedReply> forward(const std::string &node_id,
						     const ForwardedRequest &request);
	// Unix time at which this node's certificate ends, as it is in use.
	[[nodiscard]] std::int64_t certificate_ends_s() const;
	// Asks the leader for the next certificate now. unavailable: there is none, or it does not answer.
	[[nodiscard]] Result<> renew_certificate();
	[[nodiscard]] Endpoint endpoint() const; // of the cluster listener
	[[nodiscard]] std::uint16_t join_port() const;
	// Hands over leadership where it can, then ends the streams and closes the Store.
	void stop();

private:
	struct State;
	explicit Member(std::unique_ptr<State> state);
	std::unique_ptr<State> state_;
};

} // namespace neuwerk::cluster
