// Dials and accepts all streams, with gRPC over mutual TLS. The gRPC types stay in grpc_streams.cpp.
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

// Counts streams, so that shutdown can wait for the last one, and defers the destruction of their
// connections. gRPC's threads end with the last connection of the process, so they must not destroy one.
class LiveStreams {
public:
	void enter();
	void
	leave(std::shared_ptr<void> connection); // the last reference to the stream's connection, or null
	void destroy_connections();              // not on a thread of gRPC
	void wait_for_none();                    // then destroys the connections

private:
	std::mutex mutex_;
	std::condition_variable changed_;
	std::size_t count_ = 0;
	std::vector<std::shared_ptr<void>> connections_;
};

// Each stream gets its own connection. A snapshot therefore does not delay heartbeats, and a stream after a
// certificate renewal makes a new handshake.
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
	// Stops accepting, waits for its streams to end, and aborts them after `within`.
	virtual void close(Duration within) = 0;

	// Several listeners may share one address, so that a certificate is replaced without a gap. With
	// `is_first`, open() checks that the address is free. It fails with unavailable for the address, and
	// with invalid_argument for the certificate.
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
