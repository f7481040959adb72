// Connections to other members that requests go over: kept for a moment, so that not each pays for a
// handshake.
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
	// After a request that went well: whatever failed is not used again.
	void give_back(Lease lease, Instant now);
	void drop_idle(Instant now);
	// Certificates changed, or members did: nothing of before is used again.
	void clear();
	// Who looks after requests that go to a node because it leads; `make` is called for the first one.
	[[nodiscard]] LeaderCalls &leader_calls(const std::function<std::unique_ptr<LeaderCalls>()> &make);

private:
	struct Idle {
		Lease lease;
		Instant since;
	};
	const std::function<Channel(consensus::NodeId)> open_;
	std::mutex mutex_;       // over what follows
	std::vector<Idle> idle_; // the oldest first
	std::uint64_t generation_ = 0;
	std::once_flag is_made_;
	std::unique_ptr<LeaderCalls> leader_calls_;
};

} // namespace neuwerk::cluster
