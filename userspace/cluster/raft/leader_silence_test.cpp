// When a member that hears no leader asks for help.
#include "cluster/raft/leader_silence.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cluster;

TEST_CASE("who hears no leader asks for help after 30 s, then after pauses that double up to their bound")
{
	LeaderSilence silence;
	Instant now{};
	CHECK_FALSE(silence.asks_for_help(false, now));
	for (Duration pause = leader_silence_first; pause < leader_silence_longest; pause *= 2) {
		CHECK_FALSE(silence.asks_for_help(false, now + pause - std::chrono::milliseconds(1)));
		now += pause;
		CHECK(silence.asks_for_help(false, now));
	}
	CHECK(silence.asks_for_help(false, now + leader_silence_longest));
	now += leader_silence_longest;
	CHECK_FALSE(silence.asks_for_help(true, now + leader_silence_longest));
	CHECK_FALSE(silence.asks_for_help(false, now + leader_silence_longest + std::chrono::seconds(29)));
}
