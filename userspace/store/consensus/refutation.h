// When a leader proves that this node has forgotten what it confirmed, or holds what the cluster gave up.
#pragma once

#include "store/consensus/message.h"

#include <string>

namespace neuwerk::consensus {

// Once a node has confirmed entries, its leader commits up to them in every heartbeat, and no later leader's
// log contradicts what is committed here. A message that does either is refused; that it goes on is the
// proof: so many of them, over so long, from one leader in one term, while nothing that a leader says fits. A
// single message of a broken or hostile member is none.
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
	// Of the current term or a later one.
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
