// What is news about the leader.
#include "daemon/leader_log.h"

#include "base/text.h"

namespace neuwerk::daemon {

std::optional<LeaderLog::News> LeaderLog::look(const std::string &leader, bool is_self, std::uint64_t term,
					       Instant now)
{
	if (!leader.empty()) {
		lost_since_.reset();
		if (said_ == leader && said_term_ == term)
			return std::nullopt;
		said_ = leader;
		said_term_ = term;
		return News{log::Level::info, text("cluster: ", is_self ? "this node" : text("node ", leader),
						   " leads, term ", term)};
	}
	if (!lost_since_)
		lost_since_ = now;
	if (now - *lost_since_ < patience || said_ == leader)
		return std::nullopt;
	said_ = leader;
	return News{log::Level::warning,
		    text("cluster: no leader in term ", term,
			 ": writes are refused, forwarding continues under the last policy; `neuwerkctl "
			 "cluster info` shows which nodes are missing")};
}

} // namespace neuwerk::daemon
