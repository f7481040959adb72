// Cancels forwarded requests whose target has lost leadership.
//
//                   the target is silent   the target is connected
//   new leader      immediately            after the timeout, if the request can be retried
//   no leader yet   after the timeout      never
#pragma once

#include "base/clock.h"
#include "store/state/state.h"

#include <condition_variable>
#include <functional>
#include <list>
#include <mutex>
#include <optional>
#include <thread>

namespace neuwerk::cluster {

// One thread monitors all calls, and sleeps while there are none. Safe from every thread.
class LeaderCalls {
public:
	struct Dependencies {
		std::function<consensus::NodeId()> leader;            // as this node knows it; 0: none
		std::function<bool(consensus::NodeId node)> is_heard; // whether the node is connected now
		Duration timeout;                                     // the timeout
	};
	explicit LeaderCalls(Dependencies deps);
	LeaderCalls(state::Store &store, std::function<bool(consensus::NodeId node)> is_heard,
		    Duration election_timeout);
	~LeaderCalls(); // after the last Call

	// Calls `give_up` at most once, on the monitoring thread, and never after the Call is destroyed.
	// `give_up` must not block or use this object.
	class Call {
	public:
		Call(LeaderCalls &calls, consensus::NodeId node, bool is_retryable,
		     std::function<void()> give_up);
		~Call();
		Call(const Call &) = delete;
		Call &operator=(const Call &) = delete;

	private:
		friend class LeaderCalls;
		LeaderCalls &calls_;
		const consensus::NodeId node_;
		const bool is_retryable_;
		std::function<void()> give_up_; // empty: it has run
		std::optional<Instant> until_;  // set while the node does not lead
		std::list<Call *>::iterator place_;
	};

private:
	void run();
	void look();

	const Dependencies deps_;
	std::mutex mutex_; // guards the members below
	std::condition_variable changed_;
	std::list<Call *> calls_;
	bool is_idle_ = false, stopping_ = false;
	std::thread thread_;
};

} // namespace neuwerk::cluster
