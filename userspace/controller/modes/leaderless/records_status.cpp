// Words the warnings of `status` and `cluster info`, and renders the status as JSON.
#include "controller/modes/leaderless/records_status.h"

#include "base/printable.h"
#include "base/text.h"

#include <boost/json.hpp>

#include <algorithm>

namespace neuwerk::daemon {

std::string RecordsMember::label() const
{
	return text(name.empty() ? id : name, " (", endpoint, ')');
}

bool RecordsMember::has_stored(std::uint64_t sequence) const
{
	return is_self || (peer && peer->stored_sequence >= sequence);
}

std::string RecordsMember::obstacle(std::uint64_t sequence) const
{
	if (is_self)
		return "";
	if (!is_up)
		return "it is down";
	if (!peer)
		return "it shares no records with this node: run `neuwerkctl cluster merge` there, after "
		       "checking "
		       "its version and event_acl";
	if (peer->held_there_count != 0)
		return "it holds writes from this node because their timestamps are in its future: check "
		       "both "
		       "clocks";
	return !peer->fault.empty() || has_stored(sequence) ? peer->fault : "it has not answered yet";
}

bool RecordsStatus::has_peer() const
{
	return std::ranges::any_of(members,
				   [](const RecordsMember &member) { return member.peer.has_value(); });
}

bool RecordsStatus::has_fetched_all() const
{
	return has_peer() && std::ranges::all_of(members, [](const RecordsMember &member) {
		       return !member.peer || member.peer->is_fetched;
	       });
}

std::size_t RecordsStatus::copy_count(std::uint64_t of_sequence) const
{
	return static_cast<std::size_t>(std::ranges::count_if(
		members, [&](const RecordsMember &member) { return member.has_stored(of_sequence); }));
}

std::size_t RecordsStatus::held_count() const
{
	std::size_t count = 0;
	for (const RecordsMember &member : members)
		count += member.peer ? member.peer->held_here_count : 0;
	return count;
}

std::vector<std::string> RecordsStatus::warnings() const
{
	if (!separation.empty())
		return {separation};
	std::vector<std::string> all;
	const auto warn = [&](const auto &...parts) { all.push_back(printable(text(parts...))); };
	std::string losers;
	for (const leaderless::Conflict &conflict : conflicts)
		if (conflict.has_yielded)
			warn("policy conflict: ", conflict.node,
			     " gave up its own policy when it joined. To compare or "
			     "use it: `neuwerkctl policy get --revision ",
			     conflict.revision,
			     " > FILE`, `policy diff FILE` and `policy apply FILE`. Then run `neuwerkctl "
			     "cluster acknowledge`");
		else
			losers +=
				text(losers.empty() ? "" : ", ", conflict.revision, " from ", conflict.node);
	if (!losers.empty())
		warn("policy conflict: ", conflicts.size() - all.size() == 1 ? "revision " : "revisions ",
		     losers,
		     " lost to a concurrent write: review `neuwerkctl policy history`, then run "
		     "`neuwerkctl cluster acknowledge`",
		     merge_obstacle.empty() ? "" : ". No automatic merge: ", merge_obstacle);
	for (const RecordsMember &member : members) {
		if (const std::string obstacle = member.obstacle(0); !obstacle.empty())
			warn("member ", member.label(), ": ", obstacle);
		if (member.peer && member.peer->held_here_count != 0)
			warn("writes from ", member.label(),
			     " are held because their timestamps are in the future: check both clocks");
		if (member.peer && !member.peer->fetch_error.empty())
			warn("writes from ", member.label(),
			     " cannot be stored here: ", member.peer->fetch_error);
	}
	if (record_count >= leaderless::Replica::name_limit_count)
		warn("new records are refused: the cluster has ", record_count, " current and deleted ones");
	return all;
}

std::string RecordsStatus::json() const
{
	boost::json::array member_list, conflict_list;
	for (const RecordsMember &member : members)
		member_list.push_back(
			{{"id", printable(member.id)},
			 {"name", printable(member.name)},
			 {"endpoint", printable(member.endpoint)},
			 {"instance_id", member.instance_id.empty()
						 ? boost::json::value()
						 : boost::json::value(printable(member.instance_id))},
			 {"self", member.is_self},
			 {"up", member.is_up},
			 {"current", member.has_stored(sequence)},
			 {"fault", printable(member.obstacle(0))}});
	for (const leaderless::Conflict &conflict : conflicts)
		conflict_list.push_back({{"revision", conflict.revision},
					 {"node", printable(conflict.node)},
					 {"author", conflict.author},
					 {"time", conflict.time},
					 {"message", conflict.message}});
	return boost::json::serialize(
		boost::json::object{{"mode", separation.empty() ? "leaderless" : "separate"},
				    {"fabric", fabric},
				    {"digest", text(digest)},
				    {"members", member_list},
				    {"conflicts", conflict_list},
				    {"held_writes", held_count()},
				    {"warnings", boost::json::value_from(warnings())}});
}

} // namespace neuwerk::daemon
