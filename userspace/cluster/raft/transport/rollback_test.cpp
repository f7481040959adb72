// Tests the exchange of Raft state between members, and that a node sends nothing once it detects its disk
// rollback.
#include "cluster/raft/transport/transport_fixture.h"

#include "cluster/raft/transport/raft_state.h"

using namespace neuwerk;
using namespace neuwerk::cluster;
using namespace neuwerk::cluster::testing;
using consensus::Remembered;
using consensus::Standing;

TEST_SUITE_BEGIN("transport" * doctest::skip(is_under_tsan));

TEST_CASE("a hello carries the receiver's last known state, and each ping carries the sender's state")
{
	const Standing standing{.life = {3, ~std::uint64_t{5}},
				.term = 4,
				.commit = 90,
				.last_index = 95,
				.last_term = 4,
				.leader = 2,
				.voters = {1, 2, 3},
				.has_forgotten = true};
	const Remembered remembered{{2, 22}, 3, 80};
	std::atomic<int> greetings = 0, standings = 0;
	const auto tells = [&](TransportEvents &events) {
		// NOLINTNEXTLINE(performance-no-automatic-move): a capture, which stays
		events.standing = [&] { return standing; };
		events.remembered = [&](NodeId node) { return node == 2 ? remembered : Remembered{}; };
	};
	const auto hears = [&](TransportEvents &events) {
		events.on_greeting = [&](NodeId node, const Remembered &of_us) -> Result<> {
			greetings += node == 1 && of_us == remembered;
			return {};
		};
		events.on_standing = [&](NodeId node, const Standing &told) {
			standings += node == 1 && told == standing;
		};
	};
	Node a{{.self = 1, .more = tells}};
	Node b{{.self = 2, .more = hears}};
	connect(a, 1, b, 2);
	CHECK(greetings == 2); // on either stream
	for (int i = 0; i < 2; i++) {
		b.clock->advance(10s);
		a.clock->advance(10s);
		REQUIRE(b.eventually([&] { return standings > i; }));
	}
}

TEST_CASE("a node that learns of its rollback from a hello discards its unsent messages")
{
	std::atomic<int> greetings = 0;
	const auto forgets = [&](TransportEvents &events) {
		events.on_greeting = [&](NodeId, const Remembered &) -> Result<> {
			if (greetings++ == 0)
				return fail(ErrorKind::corrupt, "this node was set back");
			return {};
		};
	};
	Node a{{.self = 1, .more = forgets}};
	Node b{{.self = 2}};
	Node c{{.self = 3}};
	a.link().set_peers({{2, b.endpoint()}, {3, "127.0.0.1:1"}});
	a.link().send(heartbeat(1, 3, 1)); // queued for a peer that is not up yet
	a.link().send(heartbeat(1, 2, 1));
	REQUIRE(a.eventually([&] { return a.status_of(2).connected; }));
	a.link().set_peers({{2, b.endpoint()}, {3, c.endpoint()}});
	REQUIRE(a.eventually([&] { return a.status_of(3).connected; }));
	for (const NodeId peer : {2, 3})
		a.link().send(heartbeat(1, peer, 2));
	REQUIRE(b.eventually([&] { return !b.received_from(1).empty(); }));
	REQUIRE(c.eventually([&] { return !c.received_from(1).empty(); }));
	CHECK(b.received_from(1) == numbers(2, 2));
	CHECK(c.received_from(1) == numbers(2, 2));
	CHECK(a.status_of(3).dropped == 1);
}
