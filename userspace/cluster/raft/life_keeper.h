// What a member knows of its own starts and of the others', in files and in memory, and whether it has
// forgotten.
#pragma once

#include "base/clock.h"
#include "cluster/raft/set_back.h"
#include "store/consensus/way_back.h"

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <vector>

namespace neuwerk::cluster {

// Safe from every thread.
class LifeKeeper {
public:
	static constexpr Duration save_period = std::chrono::minutes(1); // of what is no new life
	// A member that was not heard for so many election timeouts is not there.
	static constexpr int present_timeouts = 3;
	// So long others go on calling it otherwise; they dial every second.
	static constexpr Duration replaced_after = std::chrono::seconds(5),
				  call_pause = std::chrono::seconds(3);

	struct Parts {
		Files &files;
		std::string directory; // the member's data directory
		consensus::NodeId self = 0;
		Duration election_timeout{};
		std::function<consensus::Standing()> log; // how this node's log stands
	};
	// Begins this node's next life, which is on the disk on return. Where the disk takes nothing, the
	// last one goes on: then a copy from before this start is not told from it.
	explicit LifeKeeper(Parts parts);

	// This node: its voice does not count then.
	[[nodiscard]] bool has_forgotten() const
	{
		return has_forgotten_;
	}
	[[nodiscard]] std::string fault() const; // how that came out
	void forget(const std::string &why);     // it was found out that it has forgotten
	[[nodiscard]] Result<> count_again();

	[[nodiscard]] consensus::Standing own() const;
	[[nodiscard]] consensus::Remembered remembered(consensus::NodeId peer) const;
	// What a peer remembers of this node. Fails with corrupt where that comes as news.
	[[nodiscard]] Result<> judge(consensus::NodeId peer, const consensus::Remembered &of_us);
	// A peer greets another raft id here. One that lags behind does for a moment, after this node joined
	// anew; all others go on doing so when its disk was set back to before that.
	void called_otherwise(consensus::NodeId peer, Instant now);
	[[nodiscard]] bool is_replaced(const std::vector<consensus::NodeId> &voters, Instant now) const;
	[[nodiscard]] bool is_called_otherwise(Instant now) const; // by anybody, for so long
	// For whom this node speaks by now, after a start.
	[[nodiscard]] consensus::Voice voice(const consensus::Configuration &members, bool is_late,
					     Instant now) const;

	void heard(consensus::NodeId peer, const consensus::Standing &told, Instant now);
	// An append or a heartbeat, which also older versions send.
	void heard_leader(consensus::NodeId peer, consensus::Term term, Instant now);
	[[nodiscard]] std::vector<consensus::Present> present(Instant now) const;

	// What has to be on the disk by now; at_end: all.
	[[nodiscard]] Result<> save(Instant now, bool at_end,
				    const std::function<bool(consensus::NodeId)> &is_member);

private:
	struct Heard {
		consensus::Standing standing;
		Instant at;
	};
	void begin_life();
	void load_memories();
	void forget_locked(const std::string &why);

	const Parts parts_;
	const std::string memories_path_;
	mutable std::mutex mutex_; // over what follows
	consensus::Lives lives_;
	consensus::Memories memories_;
	std::map<consensus::NodeId, Heard> heard_; // members only
	std::set<consensus::NodeId> judges_;
	struct Calls {
		Instant first, last;
	};
	static bool has_lasted(const Calls &calls, Instant now);
	std::map<consensus::NodeId, Calls> calls_; // otherwise; members only
	std::string fault_;
	std::atomic<bool> has_forgotten_ = false; // fault_ is not empty
	bool has_news_ = false, has_new_life_ = false;
	Instant saved_{};
};

} // namespace neuwerk::cluster
