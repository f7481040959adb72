// Decides which changes of the leader are logged.
#include "controller/modes/raft/leader_log.h"

#include "base/text.h"

namespace neuwerk::daemon {

std::optional<LeaderLog::Entry> LeaderLog::update(const std::string &leader, bool is_self, std::uint64_t term,
						  Instant now)
{
	if (!leader.empty()) {
		lost_since_.reset();
		if (logged_ == leader && logged_term_ == term)
			return std::nullopt;
		logged_ = leader;
		logged_term_ = term;
		return Entry{log::Level::info,
			     text("cluster: ", is_self ? "this node" : text("node ", leader), " leads, term ",
				  term)};
	}
	if (!lost_since_)
		lost_since_ = now;
	if (now - *lost_since_ < timeout || logged_ == leader)
		return std::nullopt;
	logged_ = leader;
	return Entry{log::Level::warning,
		     text("cluster: no leader in term ", term,
			  ": writes are refused, forwarding continues under the last policy; `neuwerkctl "
			  "cluster info` shows which nodes are missing")};
}

} // namespace neuwerk::daemon
