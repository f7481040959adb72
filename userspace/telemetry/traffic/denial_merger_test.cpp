// Tests that the logged packets equal the counted ones, however the samples arrive.
#include "telemetry/traffic/denial_merger.h"

#include <doctest/doctest.h>

#include <random>

using neuwerk::telemetry::DenialMerger;

TEST_CASE("a sample is logged whether it arrives before, with or after its count")
{
	DenialMerger merger;
	merger.add_sample({.rule = 7});
	CHECK(merger.end_round(0).samples.empty());
	merger.add_sample({.rule = 7});
	merger.add_count({.key = {.rule = 7}}, 10);
	CHECK(merger.end_round(0).samples.size() == 2);
	merger.add_sample({.rule = 7});
	const auto last = merger.end_round(0);
	CHECK(last.samples.size() == 1);
	CHECK(last.aggregates.at(0).packets == 7);
}

TEST_CASE("a sample whose key did not fit in the map is taken from the overflow")
{
	DenialMerger merger;
	merger.add_sample({});
	CHECK(merger.end_round(5).samples.empty());
	const auto merged = merger.end_round(0);
	CHECK(merged.samples.size() == 1);
	CHECK(merged.overflow_packets == 4);
}

TEST_CASE("lost, late and surplus samples do not change the total")
{
	DenialMerger merger;
	std::mt19937 random(1); // NOLINT(bugprone-random-generator-seed): the test must be repeatable
	const auto below = [&](std::uint32_t limit) { return static_cast<std::uint32_t>(random() % limit); };
	std::uint64_t counted = 0, logged = 0;
	const auto end_round = [&](std::uint64_t overflow) {
		const auto merged = merger.end_round(overflow);
		counted += overflow;
		logged += merged.samples.size() + merged.overflow_packets;
		for (const auto &aggregate : merged.aggregates)
			logged += aggregate.packets;
	};
	for (int step = 0; step < 10'000; step++) {
		const std::uint32_t packets = below(3);
		merger.add_sample({.rule = below(8)});
		merger.add_count({.key = {.rule = below(8)}}, packets);
		counted += packets;
		if (below(10) == 0)
			end_round(below(3));
	}
	end_round(0);
	end_round(0);
	CHECK(logged == counted);
}
