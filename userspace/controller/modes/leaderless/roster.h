// Lists the members of a leaderless cluster. Each has a record, so it still counts while it is down.
#pragma once

#include "controller/modes/fabric/fabric_node.h"
#include "controller/modes/leaderless/records_status.h"

namespace neuwerk::daemon {

// Returns the changes that remove a member. Its name stays, so that the history can say what it lacks.
[[nodiscard]] std::vector<state::Operation> removal_of(const RecordsMember &member);

class Roster {
public:
	// `link` is null before the node has joined its fabrics.
	void refresh(const Link *link, const state::Store &store);

	// Returns the other members that are up and trusted with records.
	[[nodiscard]] const std::set<leaderless::Id> &peers() const
	{
		return peers_;
	}
	[[nodiscard]] std::vector<RecordsMember>
	members(const std::map<leaderless::Id, leaderless::PeerStatus> &replication) const;
	// Returns the changes that record this node, in place of an earlier installation of it. Usually none.
	// Unless `is_named_alike` is required, the address alone identifies an earlier installation.
	[[nodiscard]] std::vector<state::Operation> registration(bool is_named_alike) const;
	[[nodiscard]] const std::string &own_id() const
	{
		return own_id_;
	}
	[[nodiscard]] std::size_t recorded_up_count() const; // without this node

private:
	std::map<std::string, std::string> recorded_; // by id
	std::map<std::string, RecordsMember> members_;
	std::set<leaderless::Id> peers_;
	std::string own_id_;
};

} // namespace neuwerk::daemon
