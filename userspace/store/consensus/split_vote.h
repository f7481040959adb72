// When a candidate that was refused asks for votes again: sooner than raft-rs would.
#pragma once

#include "store/consensus/core.h"

namespace neuwerk::consensus {

// Two survivors of a leader that ask at once refuse each other, and the core would let both wait a whole new
// election timeout. Here each waits half of what the timeout that it drew has above the shortest, so that one
// is first. Once until somebody leads: over a network that is slower than that, it would only disturb.
class SplitVote {
public:
	explicit SplitVote(std::uint32_t election_ticks) : election_ticks_(election_ticks) {}

	void on_refusal(Term term, const CoreStatus &now)
	{
		if (has_asked_again_ || ticks_left_ != 0 || now.leader != 0 || now.hard.term != term)
			return;
		term_ = term;
		ticks_left_ = 1 + (now.election_timeout_ticks - election_ticks_) / 2;
	}
	// Whether to ask now.
	[[nodiscard]] bool tick(const CoreStatus &now)
	{
		if (now.leader != 0)
			has_asked_again_ = false;
		if (now.leader != 0 || now.hard.term != term_)
			ticks_left_ = 0;
		if (ticks_left_ == 0 || --ticks_left_ != 0)
			return false;
		has_asked_again_ = true;
		return true;
	}

private:
	const std::uint32_t election_ticks_;
	Term term_ = 0;                // in which it was refused
	std::uint64_t ticks_left_ = 0; // 0: it does not wait
	bool has_asked_again_ = false;
};

} // namespace neuwerk::consensus
