// Tests the failure tolerance that real members report.
#include "cluster/raft/member_fixture.h"

#include "base/text.h"

#include <algorithm>

using namespace neuwerk;
using namespace neuwerk::cluster;

TEST_SUITE_BEGIN("members" * doctest::skip(testing::is_under_tsan));

TEST_CASE("leader and followers agree on the failure tolerance and on the missing voters")
{
	Lab lab;
	lab.must_start(1);
	CHECK(lab.members[1]->administration().margin().losses == 0);
	lab.must_start(2, {lab.seed(1)});
	lab.must_start(3, {lab.seed(1)});
	lab.await_voters(3);
	const auto all_say = [&lab](std::size_t losses, const std::string &words) {
		return std::ranges::all_of(lab.members, [&](const auto &entry) {
			const Margin margin = entry.second->administration().margin();
			return margin.losses == losses && margin.warning.contains(words);
		});
	};
	Lab::await([&] { return all_say(1, ""); });
	const std::string gone = lab.id(2);
	lab.members.erase(2);
	Lab::await([&] { return all_say(0, text("one more loss stops writes: node ", gone, " (")); });
	const int leader = lab.leader();
	lab.members.erase(leader);
	Lab::await([&] { return all_say(0, "there is no leader, so writes are refused"); });
}

TEST_SUITE_END();
