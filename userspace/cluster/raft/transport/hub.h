// What every stream of a transport needs of it: options, callbacks, time, what is known of each node.
#pragma once

#include "cluster/raft/transport/hello.h"
#include "cluster/raft/transport/images.h"
#include "cluster/raft/transport/stream.h"
#include "cluster/raft/transport/transport.h"
#include "cluster/raft/transport/worker.h"

#include "neuwerk/v1/raft.pb.h"

#include <atomic>
#include <mutex>

namespace neuwerk::cluster {

// A larger part of an image is refused before it is unpacked.
inline constexpr std::size_t image_chunk_limit_bytes = std::size_t{1} << 20;

// What a peer is told of an error that ended its stream.
[[nodiscard]] StreamEnd end_of(const Error &error);

class InboundStream;

// The receiving side of one node: whichever of its streams came last delivers, one message at a time.
struct InboundPeer {
	std::mutex delivering;
	InboundStream *current = nullptr; // under delivering
	std::atomic<std::uint64_t> received = 0, refused = 0, images_received = 0;
	std::atomic<std::uint32_t> feature_level = 0;
	std::atomic<consensus::Term> term = 0;
};

class Hub {
public:
	Hub(TransportOptions options, TransportEvents events, ImageStore images);

	const TransportOptions options;
	const TransportEvents events;
	const std::shared_ptr<const Clock> clock;
	const std::string instance;                      // what every hello of this process says
	std::function<void(consensus::NodeId)> heard_of; // a node said hello: a good moment to dial it
	std::atomic<consensus::Term> term = 0;           // newest that this node spoke in
	std::atomic<std::uint64_t> take_back_count = 0;  // Transport::take_back()

	ImageStore images; // the worker's alone
	Worker worker;

	[[nodiscard]] Instant now() const
	{
		return clock->now();
	}
	[[nodiscard]] std::int64_t wall_clock_ms() const; // Unix time
	[[nodiscard]] v1::RaftHello hello_to(consensus::NodeId node) const;

	// Whether the hello of a stream's other side fits what its certificate says; whose it is then. Fails
	// with forbidden (the certificate, not a member) or conflict (the hello). `expected`: whom we
	// dialled, 0: the peer dialled us.
	[[nodiscard]] Result<consensus::NodeId> greet(const std::string &certificate_pem,
						      const v1::RaftHello &hello,
						      consensus::NodeId expected) const;

	// After greet(), before any message of the pair counts: whether this node has forgotten what the peer
	// remembers of it.
	[[nodiscard]] Result<> check_past(consensus::NodeId peer, const v1::RaftHello &hello);
	void tell_standing(v1::RaftFrame &frame) const;
	void take_standing(consensus::NodeId peer, const v1::RaftFrame &frame) const;

	// Of a node that was greeted; stays for the life of the transport.
	[[nodiscard]] InboundPeer &inbound_peer(consensus::NodeId node);

	// Which process answers at the node's own endpoint, while a stream to it stands; empty: none does.
	// Another one with the same certificate is a clone: it would take the place of the original's stream.
	void set_resident(consensus::NodeId node, std::string instance);
	[[nodiscard]] Result<> check_no_clone(consensus::NodeId node, const std::string &instance);

	// Whether a line of the log says something new: not the same within refusal_pause. An evicted node
	// keeps dialling, and a stranger may do so on purpose.
	[[nodiscard]] bool is_news(const std::string &line);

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
