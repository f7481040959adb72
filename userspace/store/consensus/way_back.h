// What a member does that has forgotten acknowledgements and votes, until its voice counts again.
//
//   forgotten ─► Voice: nobody ─► the others are led without it ─────────────────────► join_anew, as another
//   id
//                             ─► nobody leads, and every voter is there: together they
//                                know all that is left to know; whoever has the longest
//                                log shall lead ─► Voice: only that one ─► it leads ─► go_on
//                             ─► nobody leads, somebody is missing: wait; the missing one may know more
//
// A node that did not forget needs none of this: it votes as always. So a majority that was not set back
// elects a leader by itself, who has every acknowledged entry; without one, only a vote of all can find them.
// Pure: time is the caller's.
#pragma once

#include "base/clock.h"
#include "store/consensus/lives.h"

#include <set>
#include <vector>

namespace neuwerk::consensus {

// Which messages count. What does not is neither taken nor sent.
struct Voice {
	enum class Reach {
		all,
		all_but_votes,
		only, // that one leader to be, `whom`; itself: everything
		nobody
	};
	Reach reach = Reach::all;
	NodeId whom = 0;
	Term after_term = 0; // only: votes count in newer terms alone, up to here one may be forgotten

	[[nodiscard]] bool takes(const Message &message) const;
	[[nodiscard]] bool sends(const Message &message) const;

	bool operator==(const Voice &) const = default;
};

// How one that can be reached stands: heard within the last election timeout.
struct Present {
	NodeId node;
	Standing standing;
};

// Of a node that has just started, and does not know yet whether it has forgotten anything: `judges` have
// said what they remember of it. Less than a majority, itself among them, neither elects nor commits: until
// then it says nothing, however long that takes. Until all have, or `is_late`, it takes no part in elections.
[[nodiscard]] Voice voice_of_start(NodeId self, const Configuration &own, const std::vector<Present> &others,
				   const std::set<NodeId> &judges, bool is_late);

class WayBack {
public:
	// In election timeouts. A leader that only this node's silence keeps from a majority steps down after
	// two.
	static constexpr int led_timeouts = 6;        // then the others are led without this node
	static constexpr int leaderless_timeouts = 2; // then all of them may ask the furthest one
	static constexpr int alone_timeouts =
		10; // the same where nobody else is known: later members may turn up
	static constexpr int election_timeouts = 20; // that one has, to win

	WayBack(NodeId self, Duration election_timeout) : self_(self), election_timeout_(election_timeout) {}

	struct Advice {
		enum class Step { wait, heed, join_anew, go_on };
		Step step = Step::wait;
		NodeId leader = 0;           // heed: whom, perhaps itself; otherwise who leads the others
		std::vector<NodeId> missing; // wait: the voters whom it waits for
		Term after_term = 0;         // heed: the newest term that any of them knows
	};
	// To be asked several times in an election timeout.
	[[nodiscard]] Advice look(const Standing &own, const std::vector<Present> &others, Instant now);

private:
	[[nodiscard]] bool follows_heeded(const Standing &own) const;

	const NodeId self_;
	const Duration election_timeout_;
	NodeId heeded_ = 0; // 0: nobody
	Instant heeds_until_{};
	Term after_term_ = 0;
	// Who leads the others, in which term, since when.
	NodeId leader_ = 0;
	Term term_ = 0;
	Instant since_{};
	std::optional<Instant> leaderless_since_;
};

} // namespace neuwerk::consensus
