// Holds, replaces and releases commit notices.
#include "store/consensus/commit_notices.h"

#include <algorithm>

namespace neuwerk::consensus {

void CommitNotices::send(Message message, Instant now)
{
	send_due(now);
	if (message.kind != MessageKind::append) {
		if (const auto found = followers_.find(message.to); found != followers_.end())
			release(found->second);
		send_(std::move(message));
		return;
	}
	Follower &follower = followers_[message.to];
	const bool is_notice = message.entries.empty();
	if (is_notice && !follower.awaits_entries)
		follower.due = now + delay_max;
	if (!is_notice && follower.awaits_entries)
		follower.streak = std::min(follower.streak + 1, streak_max);
	follower.awaits_entries = is_notice;
	follower.last_append = now;
	follower.held.reset();
	if (is_notice && follower.streak >= streak_min)
		follower.held = std::move(message);
	else
		send_(std::move(message));
}

void CommitNotices::send_due(Instant now)
{
	for (auto &[node, follower] : followers_)
		if (follower.awaits_entries && follower.due <= now) {
			release(follower);
			follower.awaits_entries = false;
			follower.streak -= std::min(follower.streak, streak_min);
		}
	std::erase_if(followers_,
		      [now](const auto &each) { return each.second.last_append + pause_max <= now; });
}

Instant CommitNotices::next_due() const
{
	Instant next = Instant::max();
	for (const auto &[node, follower] : followers_)
		if (follower.held)
			next = std::min(next, follower.due);
	return next;
}

void CommitNotices::release(Follower &follower)
{
	if (auto notice = std::exchange(follower.held, std::nullopt))
		send_(std::move(*notice));
}

} // namespace neuwerk::consensus
