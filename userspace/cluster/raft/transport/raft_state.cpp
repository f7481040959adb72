// Converts Raft state to and from protobuf, and truncates a peer's voter list to the member limit.
#include "cluster/raft/transport/raft_state.h"

#include <algorithm>

namespace neuwerk::cluster {

void put_raft_state(const consensus::Standing &standing, v1::RaftStanding &out)
{
	out.set_life(standing.life.number);
	out.set_life_mark(standing.life.mark);
	out.set_term(standing.term);
	out.set_commit(standing.commit);
	out.set_last_index(standing.last_index);
	out.set_last_term(standing.last_term);
	out.set_leader(standing.leader);
	for (const consensus::NodeId voter : standing.voters)
		out.add_voters(voter);
	out.set_has_forgotten(standing.has_forgotten);
}

consensus::Standing raft_state_of(const v1::RaftStanding &told)
{
	consensus::Standing standing{.life = {told.life(), told.life_mark()},
				     .term = told.term(),
				     .commit = told.commit(),
				     .last_index = told.last_index(),
				     .last_term = told.last_term(),
				     .leader = told.leader(),
				     .voters = {},
				     .has_forgotten = told.has_forgotten()};
	// Both lists of a joint configuration.
	const int count = std::min(told.voters_size(), static_cast<int>(2 * consensus::members_limit_count));
	standing.voters.assign(told.voters().begin(), told.voters().begin() + count);
	return standing;
}

void put_remembered(const consensus::Remembered &remembered, v1::RaftStanding &out)
{
	out.set_life(remembered.life.number);
	out.set_life_mark(remembered.life.mark);
	out.set_term(remembered.term);
	out.set_commit(remembered.commit);
}

consensus::Remembered remembered_of(const v1::RaftStanding &told)
{
	if (told.life() == 0)
		return {};
	return {{told.life(), told.life_mark()}, told.term(), told.commit()};
}

} // namespace neuwerk::cluster
