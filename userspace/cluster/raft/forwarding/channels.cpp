// Decides which pooled connections can be reused.
#include "cluster/raft/forwarding/channels.h"

#include <algorithm>

namespace neuwerk::cluster {

ForwardingChannels::Lease ForwardingChannels::take(consensus::NodeId node, Instant now)
{
	drop_idle(now);
	std::uint64_t generation = 0;
	{
		const std::scoped_lock lock(mutex_);
		generation = generation_;
		const auto found = std::ranges::find(idle_.rbegin(), idle_.rend(), node,
						     [](const Idle &idle) { return idle.lease.node; });
		if (found != idle_.rend()) {
			Lease lease = std::move(found->lease);
			idle_.erase(std::next(found).base());
			return lease;
		}
	}
	return {node, open_(node), generation};
}

void ForwardingChannels::give_back(Lease lease, Instant now)
{
	const std::scoped_lock lock(mutex_);
	if (lease.channel && lease.generation == generation_ && idle_.size() < idle_count)
		idle_.push_back({std::move(lease), now});
}

void ForwardingChannels::drop_idle(Instant now)
{
	std::vector<Idle> old; // closed without the mutex
	const std::scoped_lock lock(mutex_);
	while (!idle_.empty() && now - idle_.front().since >= idle_limit) {
		old.push_back(std::move(idle_.front()));
		idle_.erase(idle_.begin());
	}
}

void ForwardingChannels::clear()
{
	std::vector<Idle> old;
	const std::scoped_lock lock(mutex_);
	generation_++;
	old.swap(idle_);
}

LeaderCalls &ForwardingChannels::leader_calls(const std::function<std::unique_ptr<LeaderCalls>()> &make)
{
	std::call_once(is_made_, [&] { leader_calls_ = make(); });
	return *leader_calls_;
}

} // namespace neuwerk::cluster
