// Tracks the requests that wait for a former leader, and times them out.
#include "cluster/raft/forwarding/leader_calls.h"

#include "store/consensus/leader_timeout.h"

#include <utility>

namespace neuwerk::cluster {

namespace {

// The poll interval while there are requests. Most are answered before the first poll.
constexpr Duration look_period = std::chrono::milliseconds(20);

} // namespace

LeaderCalls::LeaderCalls(Dependencies deps) : deps_(std::move(deps)), thread_([this] { run(); }) {}

LeaderCalls::LeaderCalls(state::Store &store, std::function<bool(consensus::NodeId)> is_heard,
			 Duration election_timeout)
    : LeaderCalls({.leader = [&store] { return store.status().leader; },
		   .is_heard = std::move(is_heard),
		   .timeout = consensus::patience_without_leader * election_timeout})
{
}

LeaderCalls::~LeaderCalls()
{
	{
		const std::scoped_lock lock(mutex_);
		stopping_ = true;
	}
	changed_.notify_all();
	thread_.join();
}

LeaderCalls::Call::Call(LeaderCalls &calls, consensus::NodeId node, bool is_retryable,
			std::function<void()> give_up)
    : calls_(calls), node_(node), is_retryable_(is_retryable), give_up_(std::move(give_up))
{
	const std::scoped_lock lock(calls_.mutex_);
	place_ = calls_.calls_.insert(calls_.calls_.end(), this);
	if (calls_.is_idle_)
		calls_.changed_.notify_all();
}

LeaderCalls::Call::~Call()
{
	const std::scoped_lock lock(calls_.mutex_);
	calls_.calls_.erase(place_);
}

void LeaderCalls::look()
{
	const Instant now = std::chrono::steady_clock::now();
	const consensus::NodeId leader = deps_.leader();
	for (Call *call : calls_) {
		if (!call->give_up_)
			continue;
		if (leader == call->node_) {
			call->until_.reset();
			continue;
		}
		if (!call->until_)
			call->until_ = now + deps_.timeout;
		const bool is_late = now >= *call->until_, is_silent = !deps_.is_heard(call->node_);
		// Without a retry, cancelling would only replace a late response with an unknown outcome.
		const bool should_retry = is_late && call->is_retryable_;
		if (leader == 0 ? is_late && is_silent : should_retry || is_silent)
			std::exchange(call->give_up_, nullptr)();
	}
}

void LeaderCalls::run()
{
	std::unique_lock lock(mutex_);
	while (!stopping_) {
		is_idle_ = calls_.empty();
		changed_.wait(lock, [this] { return stopping_ || !calls_.empty(); });
		is_idle_ = false;
		changed_.wait_for(lock, look_period, [this] { return stopping_; });
		if (!calls_.empty())
			look();
	}
}

} // namespace neuwerk::cluster
