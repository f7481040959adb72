// Carries Raft messages and snapshots between members, over gRPC and mTLS.
//
//   send ──► backlog ──► stream to the peer ──► its on_message        one stream per ordered pair
//   send(snapshot) ──► data, then the message ──► its on_message      on a separate connection
//
// The messages of a pair stay in order. A message is lost only if (1) the backlog was full, (2) its stream
// broke, (3) the peer was unreachable for an election timeout, (4) the peer was removed from the list, (5) it
// exceeds the size limit, or (6) the receiver found it invalid. Each loss is counted, and Raft resends. A
// certificate renewal loses nothing, because old streams finish their message before new ones start.
#pragma once

#include "base/address.h"
#include "base/clock.h"
#include "base/previous_release.h"
#include "store/consensus/consensus.h"

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace grpc {
class ChannelInterface;
class Service;
} // namespace grpc

namespace neuwerk::cluster {

struct TransportLimits {
	std::size_t backlog_bytes = std::size_t{8} << 20; // per peer; then the oldest appends are dropped
	std::size_t piece_bytes = std::size_t{256} << 10; // of messages, in one frame
	std::size_t message_bytes = std::size_t{16} << 20;
	std::size_t snapshot_chunk_bytes = std::size_t{1} << 20; // at most 1 MiB
	std::uint64_t image_bytes = std::uint64_t{4} << 30;
	std::uint64_t free_bytes_min = std::uint64_t{256} << 20; // must stay free beside a staged snapshot
	Duration snapshot_stall = std::chrono::seconds(5);       // without progress: dial again, resume
	Duration snapshot_timeout = std::chrono::seconds(30);    // without progress: the transfer fails
	Duration replace_within = std::chrono::seconds(5);       // streams under an old certificate
	Duration idle_connection = std::chrono::seconds(3);      // without a stream: closed
};

// Reports which policy revision a member enforces. Only that member knows it.
struct PolicyReport {
	std::uint64_t enforced = 0; // the revision that its data plane enforces; 0: none
	std::uint64_t known = 0;    // the revision in its store
	std::string fault;          // why they differ; empty: they are equal, or have differed only briefly
	std::string version = {};   // of the neuwerkd that enforces it

	static constexpr std::size_t fault_limit_bytes = 512; // a longer `fault` is truncated
};

struct TransportOptions {
	Endpoint bind; // port 0: the kernel's choice
	consensus::NodeId self = 0;
	std::string cluster_id;                          // UUID
	std::string certificate_path, key_path, ca_path; // PEM; certificates carry both usages
	std::string staging_directory;                   // 0700, emptied at the start
	Duration election_timeout =
		std::chrono::seconds(2);    // a peer that is silent for this long is dialled again
	std::uint32_t protocol_version = 1; // adjacent versions are compatible
	std::uint32_t feature_level = previous_release_level; // sent to the peers; may differ
	// Further synchronous or callback services on the cluster listener (certificates, forwarded joins).
	// They authorise their own callers, and outlive the transport.
	std::vector<std::shared_ptr<grpc::Service>> services;
	TransportLimits limits;
	// The wall clock that peers compare theirs with, Unix time; empty: the system's.
	std::function<std::int64_t()> now_ms;
	std::function<PolicyReport()> policy; // this node's report for its peers; may be empty
	// For tests; empty: the system's, statvfs.
	std::shared_ptr<const Clock> clock;
	std::function<std::optional<std::uint64_t>(const std::string &directory)> free_bytes;
};

// Called on the transport's threads, several at once, but never twice at once for messages of one peer's
// stream; must not block and must not call stop().
struct TransportEvents {
	// `message` has passed consensus::validate, and its `from` matches the certificate and the hello. For
	// a snapshot, `image_path` names the complete file, whose SHA-256 is the token. The callee then owns
	// the file.
	std::function<void(consensus::Message message, std::string image_path)> on_message;
	std::function<void(consensus::NodeId)> on_unreachable; // its stream broke or could not be opened
	// Called once for the newest snapshot to a peer. Raft must get this result to resume replication.
	std::function<void(consensus::NodeId, bool arrived)> on_snapshot_sent;
	std::function<void(consensus::NodeId, Duration)> on_round_trip; // may be empty
	std::function<bool(consensus::NodeId)> is_member;
	// Returns the raft id for a certificate (PEM). Refuses revoked ones, and all roles but voter and
	// learner.
	std::function<Result<consensus::NodeId>(const std::string &certificate_pem)> identify;
	// Returns the path of the snapshot with this token. The file is opened at once and read later, so it
	// may be unlinked but must not change.
	std::function<Result<std::string>(const std::string &token)> image_of;
	// A fallback for a peer that identify() has refused and that claims the id `claimed`. May be empty.
	std::function<Result<consensus::NodeId>(const std::string &certificate_pem,
						consensus::NodeId claimed)>
		introduce = {};
	// The remaining callbacks serve rollback detection (store/consensus/start_history.h), and may be
	// empty. The first returns this node's Raft state.
	std::function<consensus::Standing()> standing = {};
	std::function<consensus::Remembered(consensus::NodeId)> remembered = {};
	// Receives the peer's record of this node from its hello. An error ends the stream before any message
	// is exchanged.
	std::function<Result<>(consensus::NodeId, const consensus::Remembered &)> on_greeting = {};
	std::function<void(consensus::NodeId, const consensus::Standing &)> on_standing = {};
};

// Labels of raft_peer_errors_total; remote: the peer refused us.
enum class PeerError { timeout, transport, remote, other };
inline constexpr std::size_t peer_error_kinds = 4;

struct PeerStatus {
	consensus::NodeId node;
	std::string endpoint;
	bool connected;                  // our stream to it
	std::uint32_t feature_level;     // of its last hello; 0: none yet
	consensus::Term term;            // of its last hello
	std::uint64_t sent, dropped;     // messages
	std::uint64_t received, refused; // messages; refused: decode or validate failed
	std::uint64_t sent_snapshots, received_snapshots;
	std::array<std::uint64_t, peer_error_kinds> errors;
	std::optional<Duration> round_trip; // the newest
	consensus::WriteTimes round_trips;  // all of them, in the buckets of the writes of the log
	// Its wall clock minus ours, extrapolated from its latest pong; nullopt: never reported.
	std::optional<std::chrono::milliseconds> clock_ahead;
	std::optional<PolicyReport> policy; // the newest; nullopt: never reported
	std::size_t backlog_bytes;
	std::string last_error;  // empty since the stream came up
	bool is_unheard = false; // it has restarted and has not reported its Raft state yet
};

// Restricts gRPC in this process to TLS 1.3. gRPC has no option for that, so this sets
// GRPC_SSL_CIPHER_SUITES. Call it first in main, while there is one thread. start() fails otherwise.
void allow_only_tls_1_3();

class Transport {
public:
	// Opens the listener. Fails with invalid_argument for options and PEM files, unavailable for an
	// address in use.
	[[nodiscard]] static Result<std::unique_ptr<Transport>> start(TransportOptions options,
								      TransportEvents events);
	virtual ~Transport() = default; // stops

	[[nodiscard]] virtual Endpoint endpoint() const = 0;

	// Never blocks. Drops the message if `message.to` is not a peer.
	virtual void send(consensus::Message message) = 0;
	// Discards all unsent messages, as an error of on_greeting does, because they are based on stale
	// state.
	virtual void take_back() = 0;

	// Opens a separate connection to a peer's services, with the current certificates. Returns null for a
	// node that is not a peer.
	[[nodiscard]] virtual std::shared_ptr<grpc::ChannelInterface> channel_to(consensus::NodeId node) = 0;

	// Sets the peers and their "host:port". A removed peer still gets its queued messages before its
	// stream ends. A peer with a new endpoint is dialled there.
	virtual void set_peers(const std::map<consensus::NodeId, std::string> &endpoints) = 0;

	// Ends every stream from and to this node at once, and its idle connections soon (idle_connection).
	// For evicted nodes: is_member and identify have to refuse them from now on.
	virtual void close_peer(consensus::NodeId node) = 0;

	// Reads certificate, key and CA again. New streams use them; old ones end within replace_within,
	// after the message at hand. Fails with invalid_argument, and everything stays as it was.
	[[nodiscard]] virtual Result<> reload() = 0;

	[[nodiscard]] virtual std::vector<PeerStatus> peers() const = 0;

	// Ends every stream and joins the threads; no callback runs afterwards.
	virtual void stop() = 0;
};

} // namespace neuwerk::cluster
