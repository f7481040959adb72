// Tests the log lines for a series of elections.
#include "controller/modes/raft/leader_log.h"

#include <doctest/doctest.h>

#include <vector>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

TEST_CASE(
	"each change of the leader is one line, a short election none, and a long time without one a warning")
{
	LeaderLog log;
	Instant now{};
	std::vector<std::string> lines;
	std::vector<log::Level> levels;
	const auto pass = [&](Duration time, const std::string &leader, std::uint64_t term) {
		for (const Instant end = now + time; now < end; now += 200ms)
			if (auto entry = log.update(leader, leader == "me", term, now)) {
				lines.push_back(std::move(entry->line));
				levels.push_back(entry->level);
			}
	};
	pass(10s, "me", 3);
	pass(1s, "", 4);
	pass(10s, "me", 4); // another term: it was elected again
	pass(1s, "", 4);
	pass(10s, "b", 5);
	pass(60s, "", 6);
	pass(1s, "b", 7);
	REQUIRE(lines.size() == 5);
	CHECK(lines[0] == "cluster: this node leads, term 3");
	CHECK(lines[1] == "cluster: this node leads, term 4");
	CHECK(lines[2] == "cluster: node b leads, term 5");
	CHECK(lines[3].starts_with("cluster: no leader in term 6: writes are refused"));
	CHECK(levels[3] == log::Level::warning);
	CHECK(lines[4] == "cluster: node b leads, term 7");
	CHECK(levels[4] == log::Level::info);
}
