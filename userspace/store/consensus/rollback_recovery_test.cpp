// Tests that a rolled-back member stays silent until the others have a leader without it, or all voters are
// reachable.
#include "store/consensus/rollback_recovery.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::consensus;
using namespace std::chrono_literals;
using Step = WayBack::Advice::Step;

namespace {

constexpr Duration election = 400ms;
const std::vector<NodeId> three{1, 2, 3};

Standing at(Term term, Index last, NodeId leader = 0)
{
	return {.term = term, .last_index = last, .last_term = term, .leader = leader, .voters = three};
}

// Node 1 has had a disk rollback.
struct RolledBackNode {
	WayBack way{1, election};
	Standing own = at(4, 50);
	std::vector<Present> others;
	Instant now{};

	WayBack::Advice pass(int timeouts)
	{
		for (int i = 0; i < 4 * timeouts; i++) {
			(void)way.look(own, others, now);
			now += election / 4;
		}
		return way.look(own, others, now);
	}
};

} // namespace

TEST_CASE("it waits for every voter, also for one that only others know")
{
	RolledBackNode node;
	node.others = {{2, at(4, 60)}};
	auto advice = node.pass(100);
	CHECK(advice.step == Step::wait);
	CHECK(advice.missing == std::vector<NodeId>{3});
	node.others = {{2, at(4, 60)}, {3, at(4, 60)}};
	node.others[0].standing.voters = {1, 2, 4};
	advice = node.pass(100);
	CHECK(advice.step == Step::wait);
	CHECK(advice.missing == std::vector<NodeId>{4});
	node.others = {{2, at(4, 60)}, {3, {}}}; // an older release, which reports no state
	CHECK(node.pass(100).missing == std::vector<NodeId>{3});
}

TEST_CASE("with all voters reachable and no leader, it supports the most up-to-date one until that leads")
{
	RolledBackNode node;
	node.others = {{2, at(4, 60)}, {3, at(5, 55)}};
	CHECK(node.pass(1).step == Step::wait); // an election may be in progress
	auto advice = node.pass(2);
	CHECK(advice.step == Step::support);
	CHECK(advice.leader == 3);
	CHECK(advice.after_term == 5);
	// The other members learn of the new leader first.
	node.others = {{2, at(6, 55, 3)}, {3, at(6, 56, 3)}};
	CHECK(node.pass(1).step == Step::support);
	node.own = at(6, 56, 3);
	node.own.commit = 55;
	node.own.commit_term = 5; // it follows, but does not have everything yet
	CHECK(node.pass(1).step == Step::support);
	node.own.commit = 56;
	node.own.commit_term = 6;
	CHECK(node.pass(0).step == Step::go_on);
}

TEST_CASE("it becomes the candidate if no log is newer, and gives up if it is not elected")
{
	RolledBackNode node;
	node.others = {{2, at(4, 40)}, {3, at(3, 99)}};
	CHECK(node.pass(3).leader == 1);
	auto advice = node.pass(WayBack::election_timeouts - 2);
	CHECK(advice.step == Step::support);
	CHECK(node.pass(1).step == Step::wait);
	// Among equal logs, a member without a rollback wins, and all members choose the same one.
	node.others = {{2, at(4, 50)}, {3, at(4, 50)}};
	node.others[1].standing.has_forgotten = node.own.has_forgotten = true;
	CHECK(node.pass(3).leader == 2);
	node.others.pop_back();
	CHECK(node.pass(0).step == Step::wait);
}

TEST_CASE("it rejoins if the others keep a leader without it, but not if the leader needs it")
{
	RolledBackNode node;
	node.others = {{2, at(5, 60, 3)}, {3, at(5, 60, 3)}};
	CHECK(node.pass(WayBack::led_timeouts - 1).step == Step::wait);
	node.others = {{2, at(5, 60)}, {3, at(5, 60)}}; // it stepped down
	CHECK(node.pass(1).step == Step::wait);
	node.others = {{2, at(6, 60, 2)}, {3, at(6, 60, 2)}};
	CHECK(node.pass(WayBack::led_timeouts - 1).step == Step::wait);
	const auto advice = node.pass(2);
	CHECK(advice.step == Step::join_anew);
	CHECK(advice.leader == 2);
}

TEST_CASE("a sole member resumes automatically, unless a newer member appears")
{
	RolledBackNode node;
	node.own = at(4, 50, 1);
	node.own.voters = {1};
	node.own.commit_term = 4;
	CHECK(node.pass(WayBack::alone_timeouts - 1).step == Step::wait);
	RolledBackNode other = node;
	CHECK(node.pass(2).step == Step::go_on);
	other.others = {{2, at(6, 90, 2)}};
	CHECK(other.pass(WayBack::led_timeouts + 1).step == Step::join_anew);
}

TEST_CASE("a started node is silent until a majority has reported, and votes when all have or it is late")
{
	using Reach = Voice::Reach;
	const Configuration five{.voters = {1, 2, 3, 4, 5}};
	const auto reach = [](const Configuration &members, const std::set<NodeId> &reporters,
			      bool is_late = false, const std::vector<Present> &others = {}) {
		return startup_filter(1, members, others, reporters, is_late).reach;
	};
	CHECK(reach(five, {2}, true) == Reach::nobody);
	CHECK(reach(five, {2, 3}) == Reach::all_but_votes);
	CHECK(reach(five, {2, 3}, true) == Reach::all);
	CHECK(reach(five, {2, 3, 4, 5}) == Reach::all);
	CHECK(reach({}, {}) == Reach::all);
	CHECK(reach({.voters = {1}}, {}) == Reach::all);
	CHECK(reach({.voters = {1, 6, 7}, .outgoing = {1, 2, 3}}, {2, 3}, true) == Reach::nobody);
	CHECK(reach({.voters = {1, 6, 7}, .outgoing = {1, 2, 3}}, {2, 6}) == Reach::all_but_votes);
	CHECK(reach({.voters = {2, 3, 4}}, {2}) == Reach::nobody); // it is a learner
	// All members that it knew are gone, as the current members report.
	const Present later{8, {.last_index = 9, .voters = {1, 8, 9}}};
	CHECK(reach(five, {8}, true, {later}) == Reach::all);
}

TEST_CASE("a learner's report of a leader is ignored")
{
	RolledBackNode node;
	node.others = {{2, at(4, 60)}, {3, at(4, 60)}, {4, at(4, 99, 9)}};
	const auto advice = node.pass(3);
	CHECK(advice.step == Step::support);
	CHECK(advice.leader == 3);
}

TEST_CASE("filtered messages are neither accepted nor sent")
{
	const auto message = [](MessageKind kind, NodeId from, NodeId to) {
		return Message{.kind = kind, .from = from, .to = to, .term = 1};
	};
	const auto vote = message(MessageKind::request_vote, 2, 1),
		   grant = message(MessageKind::request_vote_response, 1, 2);
	const auto append = message(MessageKind::append, 2, 1),
		   told = message(MessageKind::append_response, 1, 2);
	const auto ask = message(MessageKind::request_pre_vote, 1, 2);
	using Reach = Voice::Reach;
	CHECK((Voice{}.takes(vote) && Voice{}.sends(grant)));
	const Voice start{Reach::all_but_votes}, mute{Reach::nobody}, for_two{Reach::only, 2},
		for_three{Reach::only, 3}, for_itself{Reach::only, 1};
	CHECK((start.takes(append) && start.sends(told) && !start.takes(vote) && !start.sends(ask)));
	CHECK_FALSE((mute.takes(append) || mute.sends(told) || mute.takes(vote) || mute.sends(grant)));
	CHECK((for_two.takes(vote) && for_two.sends(grant) && for_two.takes(append) && !for_two.sends(ask)));
	CHECK_FALSE((for_three.takes(vote) || for_three.sends(grant) || for_three.takes(append)));
	CHECK((for_itself.sends(ask) && for_itself.takes(vote)));
	// A vote of an earlier term may have been given already.
	const Voice later{Reach::only, 2, 7};
	Message of_seven = vote, of_eight = vote;
	of_seven.term = 7;
	of_eight.term = 8;
	CHECK((later.takes(of_eight) && !later.takes(of_seven)));
}
