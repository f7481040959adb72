// Holds the state that all streams of a transport share: options, callbacks, the clock and per-peer data.
#pragma once

#include "cluster/raft/transport/hello.h"
#include "cluster/raft/transport/snapshot_staging.h"
#include "cluster/raft/transport/stream.h"
#include "cluster/raft/transport/transport.h"
#include "cluster/raft/transport/worker.h"

#include "neuwerk/v1/raft.pb.h"

#include <atomic>
#include <mutex>

namespace neuwerk::cluster {

// A larger snapshot chunk is refused before it is unpacked.
inline constexpr std::size_t snapshot_chunk_limit_bytes = std::size_t{1} << 20;

// Converts an error to the status that the peer receives.
[[nodiscard]] StreamEnd end_of(const Error &error);

class InboundStream;

// The receiving side of one node: whichever of its streams came last delivers, one message at a time.
struct InboundPeer {
	std::mutex delivering;
	InboundStream *current = nullptr; // under delivering
	std::atomic<std::uint64_t> received = 0, refused = 0, received_snapshots = 0;
	std::atomic<std::uint32_t> feature_level = 0;
	std::atomic<consensus::Term> term = 0;
};

class Hub {
public:
	Hub(TransportOptions options, TransportEvents events, SnapshotStaging images);

	const TransportOptions options;
	const TransportEvents events;
	const std::shared_ptr<const Clock> clock;
	const std::string instance;                          // identifies this process in every hello
	std::function<void(consensus::NodeId)> on_peer_seen; // a node said hello: a good moment to dial it
	std::atomic<consensus::Term> term = 0;          // the newest in which this node has sent a message
	std::atomic<std::uint64_t> take_back_count = 0; // Transport::take_back()

	SnapshotStaging images; // only the worker uses it
	Worker worker;

	[[nodiscard]] Instant now() const
	{
		return clock->now();
	}
	[[nodiscard]] std::int64_t wall_clock_ms() const; // Unix time
	[[nodiscard]] v1::RaftHello hello_to(consensus::NodeId node) const;

	// Checks the peer's hello against its certificate, and returns its raft id. Fails with forbidden (a
	// bad certificate, or not a member) or conflict (the hello). `expected` is the node that we dialled,
	// or 0 if the peer dialled us.
	[[nodiscard]] Result<consensus::NodeId> greet(const std::string &certificate_pem,
						      const v1::RaftHello &hello,
						      consensus::NodeId expected) const;

	// Checks whether the peer's record of this node reveals a disk rollback. Call it after greet(),
	// before any message is exchanged.
	[[nodiscard]] Result<> check_past(consensus::NodeId peer, const v1::RaftHello &hello);
	void add_raft_state(v1::RaftFrame &frame) const;
	void receive_raft_state(consensus::NodeId peer, const v1::RaftFrame &frame) const;

	// For a node whose hello was accepted. The result lives as long as the transport.
	[[nodiscard]] InboundPeer &inbound_peer(consensus::NodeId node);

	// Records the process that answers at the node's endpoint while a stream to it is open; empty: none.
	// Another process with the same certificate is a clone, and would displace the original's stream.
	void set_resident(consensus::NodeId node, std::string instance);
	[[nodiscard]] Result<> check_no_clone(consensus::NodeId node, const std::string &instance);

	// Returns false if the same line was logged within refusal_pause. An evicted node keeps dialling, and
	// an unknown peer may do so on purpose.
	[[nodiscard]] bool should_log(const std::string &line);

private:
	static constexpr Duration refusal_pause = std::chrono::minutes(1);
	static constexpr std::size_t refusal_limit_count = 64; // lines that are remembered
	std::map<std::string, Instant> refusals_;              // under the mutex
	std::mutex mutex_;
	std::map<consensus::NodeId, std::string> residents_;
	std::map<consensus::NodeId, InboundPeer>
		inbound_peers_; // as many as certificates that identify() accepted
};

} // namespace neuwerk::cluster
