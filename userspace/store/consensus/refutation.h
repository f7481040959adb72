// Detects from a leader's messages that this node has lost acknowledged entries, or holds entries that the
// cluster has discarded.
#pragma once

#include "store/consensus/message.h"

#include <string>

namespace neuwerk::consensus {

// A leader's heartbeats commit only entries that this node has acknowledged, and no later leader's log
// contradicts committed entries. A message that conflicts with the local log in either way is refused. One
// such message may come from a faulty or hostile member. Proof takes `message_count` of them over
// `election_timeouts`, from one leader in one term, with no consistent leader message in between.
class Refutation {
public:
	static constexpr std::uint32_t message_count = 5;
	static constexpr std::uint64_t election_timeouts = 3;

	explicit Refutation(std::uint32_t election_ticks) : ticks_needed_(election_timeouts * election_ticks)
	{
	}

	void tick()
	{
		ticks_++;
	}
	// `message` must be of the current term or a later one.
	void refuted(const Message &message, const std::string &why)
	{
		if (leader_ != message.from || term_ != message.term)
			count_ = 0;
		if (count_ == 0)
			since_ = ticks_;
		leader_ = message.from;
		term_ = message.term;
		count_++;
		if (proof_.empty() && count_ >= message_count && ticks_ - since_ >= ticks_needed_)
			proof_ = why;
	}
	void fitted()
	{
		count_ = 0;
	}
	[[nodiscard]] const std::string &proof() const // empty: there is none
	{
		return proof_;
	}

private:
	const std::uint64_t ticks_needed_;
	std::uint64_t ticks_ = 0, since_ = 0;
	NodeId leader_ = 0;
	Term term_ = 0;
	std::uint32_t count_ = 0; // in a row
	std::string proof_;
};

} // namespace neuwerk::consensus
