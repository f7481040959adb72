// Pools the connections to other members briefly, so that not every forwarded request needs a handshake.
#pragma once

#include "base/clock.h"
#include "cluster/raft/forwarding/leader_calls.h"
#include "store/consensus/message.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

namespace grpc {
class ChannelInterface;
} // namespace grpc

namespace neuwerk::cluster {

// One request at a time has a connection: the listener allows few streams on each. Safe from every thread.
class ForwardingChannels {
public:
	using Channel = std::shared_ptr<grpc::ChannelInterface>;

	// Clearly below TransportLimits::idle_connection: the peer must not close one under a new request.
	static constexpr Duration idle_limit = std::chrono::seconds(1);
	static constexpr std::size_t idle_count = 64; // to all members; more are closed at once

	// `open`: a fresh connection; null: no such peer.
	explicit ForwardingChannels(std::function<Channel(consensus::NodeId)> open) : open_(std::move(open))
	{
	}

	struct Lease {
		consensus::NodeId node;
		Channel channel; // null: no such peer
		std::uint64_t generation;
	};
	[[nodiscard]] Lease take(consensus::NodeId node, Instant now);
	// Call this only after a successful request, so that a failed connection is never reused.
	void give_back(Lease lease, Instant now);
	void drop_idle(Instant now);
	// Invalidates all connections, after a change of certificates or members.
	void clear();
	// Returns the tracker of the requests to the leader. The first call creates it with `make`.
	[[nodiscard]] LeaderCalls &leader_calls(const std::function<std::unique_ptr<LeaderCalls>()> &make);

private:
	struct Idle {
		Lease lease;
		Instant since;
	};
	const std::function<Channel(consensus::NodeId)> open_;
	std::mutex mutex_;       // guards the members below
	std::vector<Idle> idle_; // the oldest first
	std::uint64_t generation_ = 0;
	std::once_flag is_made_;
	std::unique_ptr<LeaderCalls> leader_calls_;
};

} // namespace neuwerk::cluster
