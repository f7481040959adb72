// Saves the messages that only announce a commit index while one write directly follows another.
//
// A notice is an append without entries. These rules apply to each follower:
// 1. Notices leave at once until `streak_min` in a row were followed by new entries within `delay_max`.
// 2. From then on a notice waits. The next append replaces it, because it carries the commit index too.
// 3. A notice leaves before any other message, and after `delay_max` at the latest.
// 4. A notice that no entries follow in time shortens the streak by `streak_min`. `pause_max` ends it.
//
// To Raft this is a network that delays or loses a message, so safety does not depend on it.
#pragma once

#include "base/clock.h"
#include "store/consensus/message.h"

#include <functional>
#include <map>
#include <optional>
#include <utility>

namespace neuwerk::consensus {

class CommitNotices {
public:
	static constexpr Duration delay_max = std::chrono::milliseconds(5);
	static constexpr Duration pause_max = std::chrono::milliseconds(25);
	static constexpr unsigned streak_min = 8, streak_max = 32;

	explicit CommitNotices(std::function<void(Message)> send) : send_(std::move(send)) {}

	// Takes every outgoing message.
	void send(Message message, Instant now);
	void send_due(Instant now);
	// Returns Instant::max() if no notice waits.
	[[nodiscard]] Instant next_due() const;

private:
	struct Follower {
		Instant due{}, last_append{};
		bool awaits_entries = false; // the last append was a notice, and is not due yet
		unsigned streak = 0;
		std::optional<Message> held;
	};
	void release(Follower &follower);

	std::function<void(Message)> send_;
	std::map<NodeId, Follower> followers_;
};

} // namespace neuwerk::consensus
