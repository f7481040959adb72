// Tests snapshot transfers: completion, resumption, refusal, and that they never delay heartbeats.
#include "cluster/raft/transport/transport_fixture.h"

#include "cluster/raft/transport/relay_fixture.h"

using namespace neuwerk;
using namespace neuwerk::cluster;
using namespace neuwerk::cluster::testing;

namespace {

constexpr std::size_t large_bytes = std::size_t{40} << 20;

// Noise, so that zstd does not shrink it.
const std::string &large_snapshot()
{
	static const std::string image = crypto::random_bytes(large_bytes);
	return image;
}

// Puts `image` where the sender finds it under `token`.
void offer(Node &sender, const std::string &token, const std::string &image)
{
	const std::string path = sender.path("image-" + crypto::to_hex(token));
	SystemFiles files;
	REQUIRE(files.write_synced(path, image));
	sender.images[token] = path;
}

Message snapshot(const std::string &token, consensus::Term term = 1)
{
	Message message;
	message.kind = MessageKind::snapshot;
	message.from = 1;
	message.to = 2;
	message.term = term;
	message.snapshot = consensus::SnapshotInfo{7, 1, {.voters = {1, 2}}, token};
	return message;
}

std::size_t files_in(const std::string &directory)
{
	std::size_t count = 0;
	for ([[maybe_unused]] const auto &_ : std::filesystem::directory_iterator(directory))
		count++;
	return count;
}

using Outcomes = std::vector<std::pair<NodeId, bool>>;

// Sends the snapshot and waits for the sender's result.
bool arrives(Node &sender, const std::string &token)
{
	const std::size_t before = sender.snapshots_sent().size();
	sender.link().send(snapshot(token));
	REQUIRE(sender.eventually([&] { return sender.snapshots_sent().size() > before; }));
	return sender.snapshots_sent().back() == std::pair(NodeId{2}, true);
}

} // namespace

TEST_SUITE_BEGIN("transport images" * doctest::skip(is_under_tsan));

TEST_CASE("a snapshot of 40 MiB arrives before its message, and heartbeats overtake it")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	const std::string token = crypto::sha256(large_snapshot());
	offer(a, token, large_snapshot());
	connect(a, 1, b, 2);
	a.link().send(snapshot(token));
	a.link().send(heartbeat(1, 2, 1));
	REQUIRE(a.eventually([&] { return !a.snapshots_sent().empty(); }));
	CHECK((a.snapshots_sent() == Outcomes{{2, true}}));
	REQUIRE(b.arrived().size() == 1);
	CHECK(b.arrived()[0].message == snapshot(token));
	CHECK((SystemFiles().read(b.arrived()[0].path) == large_snapshot()));
	CHECK(b.eventually([&] { return b.received_from(1) == numbers(1, 1); }));
	CHECK(a.status_of(2).sent_snapshots == 1);
	CHECK(b.status_of(1).received_snapshots == 1);
	CHECK(files_in(b.path("staging")) == 1);
}

TEST_CASE("a snapshot resumes where its stream broke")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	const std::string token = crypto::sha256(large_snapshot());
	offer(a, token, large_snapshot());
	Relay relay(b.link().endpoint().port);
	a.link().set_peers({{2, "127.0.0.1:" + std::to_string(relay.port())}});
	relay.cut_once_after(large_bytes * 3 / 4);
	CHECK(arrives(a, token));
	REQUIRE(b.arrived().size() == 1);
	CHECK((SystemFiles().read(b.arrived()[0].path) == large_snapshot()));
	CHECK(relay.connections() >= 3); // one for messages, two for the snapshot
	CHECK(relay.bytes() < large_bytes * 3 / 2);
	CHECK((a.snapshots_sent() == Outcomes{{2, true}}));
}

TEST_CASE("a snapshot with one bit flipped is refused, reported and removed")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	const std::string image(5 << 20, 'i');
	const std::string token = crypto::sha256(image);
	std::string flipped = image;
	flipped[3 << 20] ^= 1;
	offer(a, token, flipped);
	connect(a, 1, b, 2);
	CHECK_FALSE(arrives(a, token));
	CHECK(b.arrived().empty());
	CHECK(files_in(b.path("staging")) == 0);
	offer(a, token, image);
	CHECK(arrives(a, token));
	CHECK((SystemFiles().read(b.arrived().at(0).path) == image));
}

TEST_CASE("a snapshot that the receiver has no space for, or the sender does not have, is reported")
{
	Node a{{.self = 1}};
	Node b{{.self = 2, .free_bytes = 1000}};
	const std::string token = crypto::sha256("image");
	connect(a, 1, b, 2);
	CHECK_FALSE(arrives(a, token)); // there is no file
	offer(a, token, "image");
	CHECK_FALSE(arrives(a, token)); // there is no space
	CHECK(b.arrived().empty());
	Message to_nobody = snapshot(token);
	to_nobody.to = 9;
	a.link().send(to_nobody);
	REQUIRE(a.eventually([&] { return a.snapshots_sent().size() == 3; }));
	CHECK((a.snapshots_sent().back() == std::pair(NodeId{9}, false)));
}

TEST_CASE("a snapshot for a peer that stays offline is abandoned and reported once")
{
	Node a{{.self = 1}};
	const std::string token = crypto::sha256("image");
	offer(a, token, "image");
	a.link().set_peers({{2, "127.0.0.1:1"}});
	a.link().send(snapshot(token));
	REQUIRE(a.eventually([&] { return a.unreachable > 0; }));
	CHECK(a.snapshots_sent().empty());
	a.clock->advance(TransportLimits{}.snapshot_timeout);
	REQUIRE(a.eventually([&] { return !a.snapshots_sent().empty(); }));
	CHECK((a.snapshots_sent() == Outcomes{{2, false}}));
}

TEST_CASE("a snapshot whose stream stalls is resumed on another one")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	const std::string image = crypto::random_bytes(20 << 20);
	const std::string token = crypto::sha256(image);
	offer(a, token, image);
	Relay relay(b.link().endpoint().port);
	relay.narrow();
	a.link().set_peers({{2, "127.0.0.1:" + std::to_string(relay.port())}});
	REQUIRE(a.eventually([&] { return a.status_of(2).connected; }));
	a.link().send(snapshot(token));
	REQUIRE(a.eventually([&] { return relay.bytes() > (4 << 20); }));
	relay.stall(true);
	const std::size_t connections = relay.connections();
	a.clock->advance(TransportLimits{}.snapshot_stall);
	// eventually() advances 1 ms per poll, which stays far below snapshot_timeout even on a slow machine.
	REQUIRE(a.eventually([&] { return relay.connections() > connections; })); // the relay still accepts
	relay.stall(false);
	REQUIRE(a.eventually([&] { return !a.snapshots_sent().empty(); }));
	CHECK((a.snapshots_sent() == Outcomes{{2, true}}));
	CHECK((SystemFiles().read(b.arrived().at(0).path) == image));
}

TEST_CASE("a newer snapshot takes the place of one that is under way")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	const std::string token = crypto::sha256(large_snapshot());
	const std::string newer = crypto::sha256("newer");
	offer(a, token, large_snapshot());
	offer(a, newer, "newer");
	connect(a, 1, b, 2);
	SUBCASE("before the peer was dialled")
	{
		a.link().send(snapshot(token));
		a.link().send(snapshot(newer, 2));
	}
	SUBCASE("while the receiver of the old one is being identified")
	{
		a.hesitates = true;
		a.link().send(snapshot(token));
		REQUIRE(a.eventually([&] { return a.is_hesitating.load(); }));
		a.link().send(snapshot(newer, 2));
		a.hesitates = false;
	}
	REQUIRE(a.eventually([&] { return !a.snapshots_sent().empty(); }));
	CHECK((a.snapshots_sent() == Outcomes{{2, true}}));
	REQUIRE(b.arrived().size() == 1);
	CHECK(b.arrived()[0].message == snapshot(newer, 2));
}

TEST_CASE("a snapshot from an unauthorised node is refused, as is one with an invalid message")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	const std::string token = crypto::sha256("image");
	offer(a, token, "image");
	connect(a, 1, b, 2);
	b.stranger = 1;
	CHECK_FALSE(arrives(a, token));
	b.stranger = 0;
	Message without_voters = snapshot(token);
	without_voters.snapshot->configuration.voters.clear();
	a.link().send(without_voters);
	REQUIRE(a.eventually([&] { return a.snapshots_sent().size() == 2; }));
	CHECK((a.snapshots_sent() == Outcomes{{2, false}, {2, false}}));
	CHECK(b.arrived().empty());
	CHECK(files_in(b.path("staging")) == 0);
}

TEST_SUITE_END();
