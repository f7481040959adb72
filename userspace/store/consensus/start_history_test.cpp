// Tests that the records of peers reveal a disk rollback, without false positives.
#include "store/consensus/start_history.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::consensus;

namespace {

// A member, and one peer's record of it.
struct Pair {
	StartHistory lives;
	Standing standing{.term = 3, .commit = 100, .last_index = 105, .last_term = 3};
	PeerStates peer;
	static constexpr NodeId node = 7;

	void start(std::uint64_t mark)
	{
		lives.begin(mark);
		standing.life = lives.newest();
	}
	std::optional<std::string> judge() const
	{
		return has_forgotten(lives, standing, peer.of(node));
	}
	// Simulates an exchange of hellos.
	bool meet()
	{
		return !judge() && (peer.follow(node, standing), true);
	}
};

} // namespace

TEST_CASE("a restart is never mistaken for a disk rollback")
{
	Pair pair;
	CHECK_FALSE(pair.judge()); // the peer has no record of it
	for (std::uint64_t start = 1; start < 2 * StartHistory::limit_count; start++) {
		pair.start(start * 11);
		REQUIRE(pair.meet());
		pair.standing.commit = pair.standing.last_index += 3;
		pair.peer.follow(pair.node, pair.standing);
	}
	pair.start(1);
	pair.start(2); // the peer was away meanwhile
	CHECK(pair.meet());
	CHECK(pair.peer.of(pair.node).life == pair.lives.newest());
}

TEST_CASE("a start id that the disk lacks reveals a rollback, even with the same number")
{
	Pair pair;
	pair.start(1);
	REQUIRE(pair.meet());
	const StartHistory snapshot = pair.lives;
	pair.start(2);
	REQUIRE(pair.meet());

	pair.lives = snapshot;
	CHECK(pair.judge()->contains("start 2"));
	pair.start(3); // number 2 again, under another mark
	CHECK(pair.lives.newest().number == 2);
	CHECK_FALSE(pair.meet());
	pair.start(4);
	CHECK_FALSE(pair.meet());
	// The peer keeps its record until the member has recovered, so a crash in between loses no evidence.
	CHECK(pair.peer.of(pair.node).life == StartId{2, 2});
}

TEST_CASE("the commit index or the term reveals a restored snapshot of a running machine")
{
	Pair pair;
	pair.start(1);
	REQUIRE(pair.meet());
	const Pair snapshot = pair;
	pair.standing.commit = 106;
	pair.standing.last_index = 110;
	pair.peer.follow(pair.node, pair.standing);
	pair.lives = snapshot.lives;
	pair.standing = snapshot.standing;
	CHECK(pair.judge()->contains("entry 106"));

	pair.standing.last_index = 106;
	CHECK_FALSE(pair.judge());
	pair.standing.term = 2; // a vote may be gone
	CHECK(pair.judge()->contains("term 3"));
}

TEST_CASE("the state of a peer that was rolled back or reports no start id is not recorded")
{
	PeerStates peer_states;
	CHECK(peer_states.follow(7, {.life = {5, 55}, .term = 4, .commit = 90}));
	CHECK_FALSE(peer_states.follow(7, {.term = 9, .commit = 99}));
	CHECK_FALSE(peer_states.follow(7, {.life = {1, 1}, .term = 9, .commit = 99, .has_forgotten = true}));
	CHECK(peer_states.of(7) == Remembered{{5, 55}, 4, 90});
	// All voters have agreed that it continues with a shorter log.
	CHECK(peer_states.follow(7, {.life = {2, 22}, .term = 6, .commit = 40}));
	CHECK(peer_states.of(7) == Remembered{{2, 22}, 6, 40});
}

TEST_CASE("start histories and peer records survive a round trip, and malformed files are refused")
{
	StartHistory lives;
	for (std::uint64_t mark = 1; mark <= StartHistory::limit_count + 9; mark++)
		lives.begin(mark);
	const auto again = StartHistory::decode(lives.encode());
	REQUIRE(again);
	CHECK(again->newest() == lives.newest());
	CHECK_FALSE(again->knows({lives.newest().number, 1}));
	CHECK(again->knows({1, 999})); // too old to check
	PeerStates peer_states;
	peer_states.follow(7, {.life = {5, ~std::uint64_t{0}}, .term = 4, .commit = 90});
	peer_states.follow(8, {.life = {6, 66}, .term = 4, .commit = 91});
	auto remembered = PeerStates::decode(peer_states.encode());
	REQUIRE(remembered);
	CHECK(remembered->of(7) == peer_states.of(7));
	remembered->keep_only([](NodeId node) { return node == 7; });
	CHECK(remembered->of(8) == Remembered{});

	for (const char *bytes :
	     {"", "lives", "lives 1\n1", "lives 1\n1 2", "lives 1\n1 2 3\n", "lives 1\n1 x\n",
	      "lives 1\n0 2\n", "lives 1\n1 2\n3 4\n", "lives 2\n1 2\n"}) {
		CAPTURE(bytes);
		CHECK_FALSE(StartHistory::decode(bytes));
		CHECK_FALSE(PeerStates::decode(bytes));
	}
}
