// Recovers a member whose disk rollback has lost acknowledgements and votes. The member first blocks all Raft
// messages. Then:
//
// 1. If the other members have a leader without it, it rejoins under a new raft id (join_anew).
// 2. If there is no leader and every voter is reachable, the voters hold all remaining data. The member
//    supports only the one with the most up-to-date log, and resumes once that one leads (go_on).
// 3. If there is no leader and a voter is missing, it waits, because that voter may have newer entries.
//
// A node without a rollback votes as usual. A majority of such nodes therefore elects a leader that has every
// acknowledged entry. Without that majority, only comparing all voters can find those entries. The code does
// no I/O, and the caller supplies the time.
#pragma once

#include "base/clock.h"
#include "store/consensus/start_history.h"

#include <set>
#include <vector>

namespace neuwerk::consensus {

// Filters Raft messages. A filtered message is neither accepted nor sent.
struct Voice {
	enum class Reach {
		all,
		all_but_votes,
		only, // only the chosen candidate `whom`; all messages if that is this node
		nobody
	};
	Reach reach = Reach::all;
	NodeId whom = 0;
	Term after_term = 0; // with `only`: votes count only in later terms, because earlier ones may be lost

	[[nodiscard]] bool takes(const Message &message) const;
	[[nodiscard]] bool sends(const Message &message) const;

	bool operator==(const Voice &) const = default;
};

// The Raft state of a peer that has reported recently.
struct Present {
	NodeId node;
	Standing standing;
};

// Returns the filter for a node that has just started and cannot yet rule out a rollback. `reporters` are the
// peers that have sent their record of it. The node sends nothing until they and the node form a majority,
// since a minority could neither elect nor commit anyway. It stays out of elections until all have reported,
// or `is_late` is set.
[[nodiscard]] Voice startup_filter(NodeId self, const Configuration &own, const std::vector<Present> &others,
				   const std::set<NodeId> &reporters, bool is_late);

class WayBack {
public:
	// In election timeouts. A leader that needs this silent node for its majority steps down after two.
	static constexpr int led_timeouts = 6;        // then the leader evidently works without this node
	static constexpr int leaderless_timeouts = 2; // then the voters may choose the most up-to-date one
	static constexpr int alone_timeouts = 10;    // the same without known peers; newer members may appear
	static constexpr int election_timeouts = 20; // the time that the chosen candidate has to win

	WayBack(NodeId self, Duration election_timeout) : self_(self), election_timeout_(election_timeout) {}

	struct Advice {
		enum class Step { wait, support, join_anew, go_on };
		Step step = Step::wait;
		NodeId leader = 0; // support: the candidate, possibly this node; otherwise the others' leader
		std::vector<NodeId> missing; // wait: the voters whom it waits for
		Term after_term = 0;         // support: the newest term that any of them knows
	};
	// Call this several times per election timeout.
	[[nodiscard]] Advice look(const Standing &own, const std::vector<Present> &others, Instant now);

private:
	[[nodiscard]] bool follows_candidate(const Standing &own) const;

	const NodeId self_;
	const Duration election_timeout_;
	NodeId candidate_ = 0; // the supported candidate; 0: none
	Instant candidate_until_{};
	Term after_term_ = 0;
	// The leader of the other members, its term, and since when it has led.
	NodeId leader_ = 0;
	Term term_ = 0;
	Instant since_{};
	std::optional<Instant> leaderless_since_;
};

} // namespace neuwerk::consensus
