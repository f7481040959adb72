// The only maker of streams: gRPC over mutual TLS, dialling and listening; its types stay in
// grpc_streams.cpp.
#pragma once

#include "base/address.h"
#include "cluster/raft/transport/inbound_snapshot.h"
#include "cluster/raft/transport/inbound_stream.h"
#include "cluster/raft/transport/link.h"
#include "cluster/raft/transport/snapshot_sender.h"

#include <condition_variable>
#include <vector>

namespace neuwerk::cluster {

// Certificate chain, private key and trusted CAs, PEM.
struct Identity {
	std::string certificate, key, ca;
};

// Counts streams, so that nobody leaves before the last one, and buries their connections: gRPC's threads end
// with the last connection of the process, so none may be destroyed on one of them.
class LiveStreams {
public:
	void enter();
	void
	leave(std::shared_ptr<void> connection); // of the stream, whose last owner the caller is; or null
	void bury();                             // not on a thread of gRPC
	void wait_for_none();                    // then buries

private:
	std::mutex mutex_;
	std::condition_variable changed_;
	std::size_t count_ = 0;
	std::vector<std::shared_ptr<void>> connections_;
};

// Each stream gets a connection of its own: an image does not stand in the way of heartbeats, and a stream
// that follows a renewal makes a new handshake.
class Dialer {
public:
	virtual ~Dialer() = default;
	virtual void exchange(const std::string &endpoint, std::shared_ptr<Link> link) = 0;
	virtual void install_image(const std::string &endpoint, std::shared_ptr<SnapshotSender> sender) = 0;
	[[nodiscard]] virtual std::shared_ptr<grpc::ChannelInterface>
	channel_to(const std::string &endpoint) = 0;
	virtual void use(const Identity &identity) = 0; // from the next stream on

	[[nodiscard]] static std::unique_ptr<Dialer> make(const Identity &identity, LiveStreams &live);
};

class Listener {
public:
	virtual ~Listener() = default; // as close() with no time left
	[[nodiscard]] virtual Endpoint endpoint() const = 0;
	// Takes nothing new, waits for its streams to end, and cuts them after `within`.
	virtual void close(Duration within) = 0;

	// Several may listen on one address, so that a certificate is replaced without a gap; `is_first`
	// checks that nobody else does. Fails with unavailable for the address, invalid_argument for the
	// certificate.
	struct Inbound {
		InboundStreams &streams;
		InboundSnapshots &snapshots;
		LiveStreams &live;
	};
	[[nodiscard]] static Result<std::unique_ptr<Listener>> open(Endpoint bind, bool is_first,
								    const Identity &identity,
								    const TransportOptions &options,
								    const Inbound &inbound);
};

} // namespace neuwerk::cluster
