// Door of the members' link: consensus messages and snapshot images between nodes, over gRPC and mTLS.
//
//   send ──► backlog ──► stream to the peer ──► its on_message        one stream per ordered pair
//   send(snapshot) ──► image, then the message ──► its on_message     on a connection of its own
//
// The order of a pair's messages is kept. A message is lost only when (1) the backlog was full, (2) its
// stream broke under it, (3) the peer was out of reach for an election timeout, (4) the peer was taken off
// the list, (5) it is larger than a message may be, (6) the receiver found it invalid. Each is counted; Raft
// sends again. A renewed certificate loses nothing: old streams finish their message before new ones follow.
#pragma once

#include "base/address.h"
#include "base/clock.h"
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
	std::size_t backlog_bytes = std::size_t{8} << 20; // per peer; then the oldest appends go
	std::size_t piece_bytes = std::size_t{256} << 10; // of messages, in one frame
	std::size_t message_bytes = std::size_t{16} << 20;
	std::size_t image_chunk_bytes = std::size_t{1} << 20; // at most 1 MiB
	std::uint64_t image_bytes = std::uint64_t{4} << 30;
	std::uint64_t free_bytes_min = std::uint64_t{256} << 20; // left on the disk beside a staged image
	Duration image_stall = std::chrono::seconds(5);          // without progress: dial again, resume
	Duration image_patience = std::chrono::seconds(30);      // without progress: not arrived
	Duration replace_within = std::chrono::seconds(5);       // streams under an old certificate
	Duration idle_connection = std::chrono::seconds(3);      // without a stream: closed
};

// How far a member enforces the policy: only it knows.
struct PolicyReport {
	std::uint64_t enforced = 0; // revision that its dataplane judges packets by; 0: none
	std::uint64_t known = 0;    // revision of its records
	std::string fault;          // why they differ; empty: they do not, or only just
	std::string version = {};   // of the neuwerkd that enforces it; empty: an older release

	static constexpr std::size_t fault_limit_bytes = 512; // what is told of it
};

struct TransportOptions {
	Endpoint bind; // port 0: the kernel's choice
	consensus::NodeId self = 0;
	std::string cluster_id;                          // UUID
	std::string certificate_path, key_path, ca_path; // PEM; certificates carry both usages
	std::string staging_directory;                   // 0700, emptied at the start
	Duration election_timeout =
		std::chrono::seconds(2);    // a peer that is silent for this long is dialled again
	std::uint32_t protocol_version = 1; // neighbours speak with each other
	std::uint32_t feature_level = 1;    // told to the peers; may differ
	// What else answers on the cluster listener (certificates, forwarded joins): synchronous or callback
	// services, which check their callers themselves; they outlive the transport.
	std::vector<std::shared_ptr<grpc::Service>> services;
	TransportLimits limits;
	// The wall clock that peers compare theirs with, Unix time; empty: the system's.
	std::function<std::int64_t()> now_ms;
	std::function<PolicyReport()> policy; // what the peers are told of this node; empty: nothing
	// For tests; empty: the system's, statvfs.
	std::shared_ptr<const Clock> clock;
	std::function<std::optional<std::uint64_t>(const std::string &directory)> free_bytes;
};

// Called on the transport's threads, several at once, but never twice at once for messages of one peer's
// stream; must not block and must not call stop().
struct TransportEvents {
	// `message` passed consensus::validate; `from` is whom certificate and hello name. With kind snapshot
	// `image_path` names the complete image, its SHA-256 is the token; the file is the callee's from now
	// on.
	std::function<void(consensus::Message message, std::string image_path)> on_message;
	std::function<void(consensus::NodeId)> on_unreachable; // its stream broke or could not be opened
	// Once after the newest of the snapshots sent to a peer: duty U6.
	std::function<void(consensus::NodeId, bool arrived)> on_snapshot_sent;
	std::function<void(consensus::NodeId, Duration)> on_round_trip; // may be empty
	std::function<bool(consensus::NodeId)> is_member;
	// Whose certificate (PEM) this is; refuses every role but that of a voter or learner, and the
	// revoked.
	std::function<Result<consensus::NodeId>(const std::string &certificate_pem)> identify;
	// The file that holds the image of this token. Opened at once, read at leisure: it may be unlinked,
	// but must not change.
	std::function<Result<std::string>(const std::string &token)> image_of;
	// identify() has refused who says that it is `claimed`; another chance. May be empty.
	std::function<Result<consensus::NodeId>(const std::string &certificate_pem,
						consensus::NodeId claimed)>
		introduce = {};
	// What members tell each other of their past (store/consensus/lives.h); all may be empty. Of this
	// node:
	std::function<consensus::Standing()> standing = {};
	std::function<consensus::Remembered(consensus::NodeId)> remembered = {};
	// A peer greets, and says what it remembers of this node. An error ends its stream before any message
	// of either counts.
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
	std::uint64_t images_sent, images_received;
	std::array<std::uint64_t, peer_error_kinds> errors;
	std::optional<Duration> round_trip; // the newest
	consensus::WriteTimes round_trips;  // all of them, in the buckets of the writes of the log
	// Its wall clock minus ours, as both run on since its newest answer; nullopt: never told.
	std::optional<std::chrono::milliseconds> clock_ahead;
	std::optional<PolicyReport> policy; // the newest; nullopt: never told
	std::size_t backlog_bytes;
	std::string last_error;  // empty since the stream came up
	bool is_unheard = false; // it has started anew and has not said yet how it stands
};

// Makes gRPC in this process speak TLS 1.3 only, by the environment (GRPC_SSL_CIPHER_SUITES;
// findings-consensus, "gRPC and TLS 1.3 only"). Call it first in main, while there is one thread: start()
// refuses without.
void allow_only_tls_1_3();

class Transport {
public:
	// Opens the listener. Fails with invalid_argument for options and PEM files, unavailable for an
	// address in use.
	[[nodiscard]] static Result<std::unique_ptr<Transport>> start(TransportOptions options,
								      TransportEvents events);
	virtual ~Transport() = default; // stops

	[[nodiscard]] virtual Endpoint endpoint() const = 0;

	// Never blocks. `message.to` is one of the peers; for anybody else it is dropped.
	virtual void send(consensus::Message message) = 0;
	// What waits for a peer leaves no more, as after an error of on_greeting: it should not have been
	// said.
	virtual void take_back() = 0;

	// A connection of one's own to a peer's services, with the certificates of now; null for anybody
	// else.
	[[nodiscard]] virtual std::shared_ptr<grpc::ChannelInterface> channel_to(consensus::NodeId node) = 0;

	// Whom to keep a stream to, "host:port". A peer that is missing now gets what waits for it, then its
	// stream ends; one whose endpoint changed is dialled there.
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
