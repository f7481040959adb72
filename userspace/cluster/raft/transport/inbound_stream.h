// Receives one Exchange stream: identifies the peer, then validates and delivers its messages in order.
#pragma once

#include "cluster/raft/transport/hub.h"
#include "cluster/raft/transport/open_streams.h"
#include "cluster/raft/transport/chunks.h"
#include "cluster/raft/transport/stream.h"

namespace neuwerk::cluster {

class InboundStream;
using InboundStreams = OpenStreams<InboundStream>;

class InboundStream final : public StreamUser<v1::RaftFrame, v1::RaftFrame>,
			    public std::enable_shared_from_this<InboundStream> {
public:
	InboundStream(Hub &hub, InboundStreams &streams);

	void leave();                       // asks the peer to dial again
	void abort(consensus::NodeId node); // if the stream is from `node`; 0: from any node
	void tick(Instant now);

	void opened(Stream<v1::RaftFrame> &stream) override;
	void arrived(v1::RaftFrame &frame) override;
	void written() override;
	void drained() override;
	void ended(const StreamEnd &end) override;

private:
	[[nodiscard]] Result<> greet(const v1::RaftFrame &frame);
	[[nodiscard]] Result<> take(const v1::RaftFrame &frame);
	[[nodiscard]] Result<> receive_raft_state(const v1::RaftFrame &frame); // fails on a replaced stream
	void deliver(std::string_view bytes);
	void pump();       // mutex held
	void add_policy(); // ditto
	void refuse(const Error &error);

	Hub &hub_;
	InboundStreams &streams_;
	Assembler assembler_;                 // only arrived() uses this and the following
	InboundPeer *inbound_peer_ = nullptr; // set once the hello is accepted
	bool warned_ = false;                 // of a refused message

	mutable std::mutex mutex_; // guards the members below
	Stream<v1::RaftFrame> *stream_ = nullptr;
	consensus::NodeId node_ = 0;
	bool writing_ = false, wants_leave_ = false, wants_hello_ = false, refused_ = false;
	std::uint64_t pong_ = 0;
	v1::RaftFrame frame_; // being written
	Instant heard_;
};

} // namespace neuwerk::cluster
