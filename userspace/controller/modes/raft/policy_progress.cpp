// Tracks which policy revision each member enforces.
#include "controller/modes/raft/policy_progress.h"

#include "base/text.h"

#include <algorithm>
#include <thread>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

// A write waits equally long for its own node.
constexpr auto policy_timeout = 2s;
constexpr auto policy_period = 5ms;

std::string lag_of(const cluster::PeerStatus &peer)
{
	if (!peer.connected)
		return text("no connection: ", peer.last_error);
	if (!peer.policy)
		return "it has not told yet";
	return text("have ", peer.policy->enforced, peer.policy->fault.empty() ? "" : ": ",
		    peer.policy->fault);
}

} // namespace

void PolicyProgress::update(cluster::PolicyReport own, std::uint64_t newest, Duration timeout)
{
	const std::lock_guard lock(mutex_);
	late_revision_ = lag_.compare(own.known, newest, std::chrono::steady_clock::now(), timeout);
	own_ = std::move(own);
}

cluster::PolicyReport PolicyProgress::own() const
{
	const std::lock_guard lock(mutex_);
	return own_;
}

std::uint64_t PolicyProgress::late_revision() const
{
	const std::lock_guard lock(mutex_);
	return late_revision_;
}

std::uint64_t newest_peer_revision(const cluster::Member &member)
{
	std::uint64_t newest = 0;
	for (const cluster::PeerStatus &peer : member.peers())
		if (peer.policy)
			newest = std::max(newest, peer.policy->known);
	return newest;
}

std::vector<std::string> wait_for_peers(const cluster::Member &member, std::uint64_t revision)
{
	const auto deadline = std::chrono::steady_clock::now() + policy_timeout;
	for (;;) {
		std::vector<std::string> lagging;
		bool may_come = false;
		for (const cluster::PeerStatus &peer : member.peers()) {
			if (peer.policy && peer.policy->enforced >= revision)
				continue;
			may_come |= peer.connected;
			lagging.push_back(
				text(member.node_id_of(peer.node).value_or("?"), ": ", lag_of(peer)));
		}
		if (!may_come || std::chrono::steady_clock::now() > deadline)
			return lagging;
		std::this_thread::sleep_for(policy_period);
	}
}

} // namespace neuwerk::daemon
