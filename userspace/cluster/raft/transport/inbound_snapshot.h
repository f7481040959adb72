// Receives one InstallImage stream: stages the snapshot, then delivers its message.
#pragma once

#include "cluster/raft/transport/hub.h"
#include "cluster/raft/transport/open_streams.h"
#include "cluster/raft/transport/stream.h"

namespace neuwerk::cluster {

class InboundSnapshot;
using InboundSnapshots = OpenStreams<InboundSnapshot>;

class InboundSnapshot final : public StreamUser<v1::ImageProgress, v1::ImageChunk>,
			      public std::enable_shared_from_this<InboundSnapshot> {
public:
	InboundSnapshot(Hub &hub, InboundSnapshots &streams);

	void abort(consensus::NodeId node); // if the stream is from `node`; 0: from any node
	void tick(Instant now);

	void opened(Stream<v1::ImageProgress> &stream) override;
	void arrived(v1::ImageChunk &chunk) override;
	void written() override;
	void drained() override;
	void ended(const StreamEnd &end) override;

private:
	[[nodiscard]] Result<> take_head(const v1::ImageHead &head);
	[[nodiscard]] Result<> take_part(v1::ImagePart &part);
	void begin(std::uint64_t image_bytes); // this and the following run on the worker
	void write(std::uint64_t offset, std::string packed, std::uint32_t unpacked_bytes);
	void finish();
	void go_on(Result<std::uint64_t> have_bytes);
	void end(const StreamEnd &end);

	Hub &hub_;
	InboundSnapshots &streams_;
	InboundPeer *inbound_peer_ = nullptr; // set: the head was taken
	consensus::Message message_;          // of the head
	std::uint64_t ticket_ = 0;            // only the worker uses it

	mutable std::mutex mutex_; // guards the members below
	Stream<v1::ImageProgress> *stream_ = nullptr;
	consensus::NodeId node_ = 0;
	bool writing_ = false;
	std::optional<std::uint64_t> progress_bytes_; // to be sent after the current write
	v1::ImageProgress frame_;                     // being written
	Instant heard_;
};

} // namespace neuwerk::cluster
