// Merges sampled denial events with the exact counts, so that each denied packet is logged once.
//
// A sample has the client's address and port, and a count does not. They arrive separately, in either order.
//  1. A sample is logged when it can take one packet from the count of its key.
//  2. A sample that has waited a round takes one from the overflow count, or else is dropped.
//  3. What remains of a count after a round of waiting is logged as an aggregate.
#pragma once

#include "abi/denial.h"
#include "abi/event.h"

#include <array>
#include <cstdint>
#include <map>
#include <mutex>
#include <vector>

namespace neuwerk::telemetry {

// One thread adds samples. Another one adds counts and ends the rounds.
class DenialMerger {
public:
	static constexpr std::size_t sample_limit_count =
		16'384; // in one round; further packets are aggregated

	struct Count {
		nw_denial denial;
		std::uint64_t packets;
	};
	struct Merged {
		std::vector<nw_event> samples;
		std::vector<Count> aggregates;
		std::uint64_t overflow_packets = 0;
	};

	void add_sample(const nw_event &event);
	void add_count(const nw_denial &denial, std::uint64_t packets);
	[[nodiscard]] Merged end_round(std::uint64_t overflow_packets);

private:
	using Key = std::array<std::uint64_t, 4>;
	struct Round {
		std::map<Key, Count> counts; // no larger than the map `denials`
		std::uint64_t overflow_packets = 0;
	};
	[[nodiscard]] bool take_counted(const nw_event &sample);

	Round previous_, current_;
	std::vector<nw_event> waiting_;
	std::mutex mutex_;
	std::vector<nw_event> arrived_; // under mutex_
};

} // namespace neuwerk::telemetry
