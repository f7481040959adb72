// Runs the follower on its own thread, and connects it to the policy and the cluster.
#pragma once

#include "features/policy_source/source_status.h"

#include <condition_variable>
#include <thread>

namespace neuwerk::daemon {

class ClusterNode;
class LeaderlessNode;
class PolicyComponent;
struct Config;
struct Context;

// Thread-safe.
class SourcePollThread {
public:
	SourcePollThread(Context &context, PolicyComponent &policy, ClusterNode &cluster,
			 LeaderlessNode &leaderless);

	// Follows the policy.url of `config` from now on, which may be empty. A reload applies the document
	// as Follower::force() describes.
	void configure(const Config &config, bool is_reload);
	// Call it once, when the records are open.
	void start();
	void stop();

	[[nodiscard]] policy_source::SourceStatus status() const;

private:
	struct Order {
		policy_source::SourceConfig source;
		aws::Settings aws;
		bool is_forced;
	};

	void run(const std::stop_token &stop);
	void follow(const Order &order, const std::stop_token &stop);
	[[nodiscard]] Result<> write(const api::PolicyWrite &write);
	[[nodiscard]] policy_source::Peers peers() const;

	Context &context_;
	PolicyComponent &policy_;
	ClusterNode &cluster_;
	LeaderlessNode &leaderless_;
	mutable std::mutex mutex_;   // guards the next two
	std::optional<Order> order_; // not yet taken by the thread
	policy_source::SourceStatus status_;
	std::condition_variable_any wake_;
	std::jthread thread_;
};

} // namespace neuwerk::daemon
