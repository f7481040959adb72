// Tests whose policy stays when two nodes meet.
#include "controller/modes/leaderless/seniority.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

Seniority node_with_policy(leaderless::Id id)
{
	return {.id = id,
		.members = {id},
		.is_new = true,
		.joined_ms = 1000,
		.has_policy = true,
		.has_revisions = true,
		.is_competing = true};
}

Meeting meeting_of(const Seniority &own, const Seniority &other)
{
	return decide_meeting(own, other.id, Seniority::decode(other.encode()));
}

} // namespace

TEST_CASE("each mark of a running cluster outweighs all later ones")
{
	const std::array<void (*)(Seniority &), 5> marks{
		[](Seniority &node) { node.up_count = 1; },
		[](Seniority &node) { node.members.insert(node.id + 10); },
		[](Seniority &node) { node.is_new = false; },
		[](Seniority &node) { node.is_preferred = true; },
		[](Seniority &node) { node.joined_ms = 999; }};
	for (std::size_t i = 0; i < marks.size(); i++) {
		Seniority running = node_with_policy(1), joining = node_with_policy(2);
		marks[i](running);
		for (std::size_t later = i + 1; later < marks.size(); later++)
			marks[later](joining);
		CHECK(meeting_of(joining, running) == Meeting::yield_first);
		CHECK(meeting_of(running, joining) == Meeting::wait);
		joining.is_competing = false;
		CHECK(meeting_of(joining, running) == Meeting::exchange);
		CHECK(meeting_of(running, joining) == Meeting::exchange);
	}
}

TEST_CASE("of two nodes from different pairs, the active one keeps its policy")
{
	Seniority survivor = node_with_policy(1), spare = node_with_policy(2);
	survivor.members.insert(3);
	survivor.is_serving = spare.is_preferred = true;
	spare.members.insert(4);
	CHECK(meeting_of(spare, survivor) == Meeting::yield_first);
}

TEST_CASE("a returning member and a cluster without a policy exchange at once")
{
	Seniority running = node_with_policy(1), other = node_with_policy(2);
	running.members.insert(3);
	other.members.insert(3);
	CHECK(meeting_of(running, other) == Meeting::exchange);
	CHECK(meeting_of(other, running) == Meeting::exchange);
	other.members.erase(3);
	running.has_revisions = running.is_competing = other.is_competing = false;
	CHECK(meeting_of(running, other) == Meeting::keep_first);
	running.has_policy = false;
	other.is_competing = true;
	CHECK(meeting_of(running, other) == Meeting::exchange);
	CHECK(meeting_of(other, running) == Meeting::exchange);
}

TEST_CASE("no record is exchanged with a member that does not introduce itself")
{
	CHECK(decide_meeting(node_with_policy(1), 2, Seniority::decode("")) == Meeting::wait);
}
