// Tests that only repeated conflicting messages from a leader prove that the local log is stale.
#include "store/consensus/refutation.h"

#include <doctest/doctest.h>

using namespace neuwerk::consensus;

namespace {

constexpr std::uint32_t election_ticks = 20;

struct Heard {
	Refutation refutation{election_ticks};
	void refuted(int count, NodeId from = 2, Term term = 5)
	{
		for (int i = 0; i < count; i++) {
			refutation.refuted({.kind = MessageKind::heartbeat, .from = from, .term = term},
					   "why");
			for (int tick = 0; tick < 5; tick++)
				refutation.tick();
		}
	}
};

} // namespace

TEST_CASE("conflicting messages are proof when they continue for a second, but not in a burst")
{
	Heard heard;
	heard.refuted(12);
	CHECK(heard.refutation.proof().empty());
	heard.refuted(1);
	CHECK(heard.refutation.proof() == "why");

	Heard burst;
	for (int i = 0; i < 1000; i++)
		burst.refutation.refuted({.from = 2, .term = 5}, "why");
	CHECK(burst.refutation.proof().empty());
}

TEST_CASE("a consistent message, another leader or another term resets the count")
{
	Heard heard;
	heard.refuted(12);
	heard.refutation.fitted();
	heard.refuted(12);
	heard.refuted(12, 3);
	heard.refuted(12, 3, 6);
	CHECK(heard.refutation.proof().empty());
}
