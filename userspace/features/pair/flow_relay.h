// Carries batches of flows, with their DNS grants, between this node's poller and the other node of a pair.
#pragma once

#include "controller/modes/fabric/fabric_node.h"
#include "features/pair/pair_config.h"
#include "features/pair/pair_status.h"

namespace grpc {
class Channel;
}

namespace neuwerk::daemon {

class Dns;

// Safe from every thread, except start() and stop().
class FlowRelay {
public:
	FlowRelay(const Context &context, FabricNode &fabric, Dns &dns);

	void start();
	void stop();
	void set_state(const v1::PairState &own);
	// Asks for the flows that this node could not install during a fault.
	void note_recovery()
	{
		has_recovered_ = true;
	}
	[[nodiscard]] PairStatus status() const;

private:
	void run(const std::stop_token &stop);
	// Returns true if the next batch is due at once.
	[[nodiscard]] Result<bool> send_next();
	[[nodiscard]] Result<v1::BatchReceipt> deliver(const v1::NextBatchReply &batch);
	[[nodiscard]] Result<std::string> send(v1::PairMessage message);
	[[nodiscard]] Result<std::string> receive(const Link &link, fabric::NodeId from,
						  const std::string &bytes);
	[[nodiscard]] Result<fabric::NodeId> find_peer(const Link &link) const;
	[[nodiscard]] std::string absence_of_peer(const Link &link) const;

	const Context &context_;
	const PairConfig &config_;
	FabricNode &fabric_;
	Dns &dns_;
	std::shared_ptr<grpc::Channel> poller_; // set before is_started_
	std::atomic<bool> is_started_ = false, has_recovered_ = false;
	v1::NextBatchRequest request_; // on the thread

	mutable std::mutex mutex_;
	PairStatus status_;
	Instant peer_heard_until_, refusal_shown_until_;
	std::jthread thread_; // last: it uses the other members
};

} // namespace neuwerk::daemon
