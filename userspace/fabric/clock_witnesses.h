// What the members heard last say of our wall clock.
#pragma once

#include "fabric/types.h"

#include <algorithm>
#include <deque>

namespace neuwerk::fabric {

class ClockWitnesses {
public:
	explicit ClockWitnesses(const Host &host) : host_(host) {}

	void hear(NodeId node, std::int64_t wall_ms)
	{
		std::erase_if(heard_, [&](const Word &word) { return word.node == node; });
		heard_.push_back({node, std::clamp<std::int64_t>(wall_ms, 0, INT64_MAX / 2), host_.now()});
		if (heard_.size() > limit_count)
			heard_.pop_front();
	}

	// Of two that disagree, neither knows who is wrong.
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
	static constexpr Duration memory = std::chrono::seconds(15);
	struct Word {
		NodeId node;
		std::int64_t wall_ms;
		Instant at;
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
			if (age < memory)
				++(std::abs(lead_ms) > clock_lead_limit_ms ? votes.against : votes.in_favour);
		}
		return votes;
	}

	const Host &host_;
	std::deque<Word> heard_;
};

} // namespace neuwerk::fabric
