// Compares the local wall clock with the times that other members have recently reported.
#pragma once

#include "cluster/fabric/types.h"

#include <algorithm>
#include <deque>

namespace neuwerk::fabric {

class ClockWitnesses {
public:
	explicit ClockWitnesses(const Host &host) : host_(host) {}

	void hear(NodeId node, std::int64_t wall_ms)
	{
		std::erase_if(heard_, [&](const Word &word) { return word.node == node; });
		heard_.push_back(
			{node, std::clamp<std::int64_t>(wall_ms, 0, INT64_MAX / 2), host_.now(), round_});
		if (heard_.size() > limit_count)
			heard_.pop_front();
	}

	// Samples arrive with anti-entropy rounds, so they expire by rounds too.
	void age()
	{
		++round_;
		std::erase_if(heard_, [&](const Word &word) { return round_ - word.round > memory_rounds; });
	}

	[[nodiscard]] bool any_disagrees() const
	{
		return count().against > 0;
	}

	// One dissenting peer is not enough, because either of two clocks could be wrong.
	[[nodiscard]] bool say_it_is_off() const
	{
		const Votes votes = count();
		return votes.against > votes.in_favour + 1;
	}

	[[nodiscard]] bool all_disagree() const
	{
		const Votes votes = count();
		return votes.against > 0 && votes.in_favour == 0;
	}

private:
	static constexpr std::size_t limit_count = 15;
	static constexpr std::uint64_t memory_rounds = 15;
	struct Word {
		NodeId node;
		std::int64_t wall_ms;
		Instant at;
		std::uint64_t round;
	};
	struct Votes {
		std::size_t in_favour = 0, against = 0;
	};

	[[nodiscard]] Votes count() const
	{
		Votes votes;
		for (const Word &word : heard_) {
			const Duration age = host_.now() - word.at;
			const std::int64_t lead_ms =
				word.wall_ms + age / std::chrono::milliseconds(1) - host_.wall_ms();
			++(std::abs(lead_ms) > clock_lead_limit_ms ? votes.against : votes.in_favour);
		}
		return votes;
	}

	const Host &host_;
	std::deque<Word> heard_;
	std::uint64_t round_ = 0;
};

} // namespace neuwerk::fabric
