// Tests the transport on loopback: order, limits, refusals, reconnection and certificate changes.
#include "cluster/raft/transport/transport_fixture.h"

#include "cluster/raft/transport/relay_fixture.h"

using namespace neuwerk;
using namespace neuwerk::cluster;
using namespace neuwerk::cluster::testing;

namespace {

std::size_t errors_of(const PeerStatus &status, PeerError kind)
{
	return status.errors[static_cast<std::size_t>(kind)];
}

std::string relayed(const Relay &relay)
{
	return "127.0.0.1:" + std::to_string(relay.port());
}

} // namespace

TEST_SUITE_BEGIN("transport" * doctest::skip(is_under_tsan));

TEST_CASE("two members exchange thousands of messages in order")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	connect(a, 1, b, 2);
	constexpr consensus::Index count = 3000;
	for (consensus::Index number = 1; number <= count; number++) {
		const std::size_t bytes = number % 100 == 0 ? 50000 : number % 7 * 10;
		a.link().send(number % 3 == 0 ? append(1, 2, number, bytes) : heartbeat(1, 2, number));
		b.link().send(heartbeat(2, 1, number));
	}
	REQUIRE(b.eventually([&] { return b.received_from(1).size() >= count; }));
	REQUIRE(a.eventually([&] { return a.received_from(2).size() >= count; }));
	CHECK(b.received_from(1) == numbers(1, count));
	CHECK(a.received_from(2) == numbers(1, count));
	CHECK(b.received()[299] == append(1, 2, 300, 50000));
	const PeerStatus status = a.status_of(2);
	CHECK(status.sent == count);
	CHECK(status.received == count);
	CHECK(status.dropped == 0);
	CHECK(status.refused == 0);
	CHECK(status.backlog_bytes == 0);
	CHECK(a.unreachable == 0);
}

TEST_CASE("three members keep a stream for each ordered pair")
{
	Node nodes[3] = {Node{{.self = 1}}, Node{{.self = 2}}, Node{{.self = 3}}};
	const std::map<NodeId, std::string> all = {
		{1, nodes[0].endpoint()}, {2, nodes[1].endpoint()}, {3, nodes[2].endpoint()}};
	for (Node &node : nodes)
		node.link().set_peers(all); // includes the node itself, which is not dialled
	constexpr consensus::Index count = 500;
	for (consensus::Index number = 1; number <= count; number++)
		for (NodeId from : {1, 2, 3})
			for (NodeId to : {1, 2, 3})
				if (from != to)
					nodes[from - 1].link().send(heartbeat(from, to, number));
	for (NodeId to : {1, 2, 3})
		for (NodeId from : {1, 2, 3})
			if (from != to) {
				CAPTURE(from);
				CAPTURE(to);
				Node &node = nodes[to - 1];
				REQUIRE(node.eventually(
					[&] { return node.received_from(from).size() >= count; }));
				CHECK(node.received_from(from) == numbers(1, count));
			}
	CHECK(nodes[0].link().peers().size() == 2);
}

TEST_CASE("an append of 12 MiB arrives whole, and one beyond 16 MiB is dropped and counted")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	connect(a, 1, b, 2);
	const Message large = append(1, 2, 7, 12 << 20);
	a.link().send(large);
	a.link().send(append(1, 2, 8, 17 << 20));
	a.link().send(heartbeat(1, 2, 9));
	REQUIRE(b.eventually([&] { return b.received().size() >= 2; }));
	CHECK((b.received()[0] == large)); // not printed
	CHECK(b.received()[1].index == 9);
	CHECK(a.status_of(2).dropped == 1);
	CHECK(a.unreachable == 0); // it did not get as far as the receiver
}

TEST_CASE("the backlog of a peer that does not read stays within its bound, its oldest appends go")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	Relay relay(b.link().endpoint().port);
	a.link().set_peers({{2, relayed(relay)}});
	REQUIRE(a.eventually([&] { return a.status_of(2).connected; }));
	relay.stall(true);
	constexpr consensus::Index count = 100;
	for (consensus::Index number = 1; number <= count; number++) {
		a.link().send(append(1, 2, number, 1 << 20));
		CHECK(a.status_of(2).backlog_bytes <= TransportLimits{}.backlog_bytes);
	}
	CHECK(a.status_of(2).dropped >= count / 2);
	relay.stall(false);
	REQUIRE(b.eventually([&] {
		const auto received = b.received_from(1);
		return !received.empty() && received.back() == count;
	}));
	const auto received = b.received_from(1);
	CHECK(std::ranges::is_sorted(received));
	CHECK(received.size() + a.status_of(2).dropped == count);
	CHECK(received[received.size() - 5] == count - 4); // the newest are there
}

TEST_CASE("a peer that does not belong to the cluster is refused with a reason, in either direction")
{
	const crypto::Issued stranger = crypto::create_ca("Test CA", ten_minutes()).value();
	const struct {
		const char *what;
		Setup caller;
		std::string reason;
	} cases[] = {
		{"another cluster",
		 {.self = 1, .cluster = "00000000-0000-4000-8000-000000000000"},
		 "hello: cluster id differs"},
		{"a raft id that is not the certificate's",
		 {.self = 1, .certified = 3},
		 "hello: raft id differs"},
		{"the role of a data plane", {.self = 1, .role = "data_plane"}, "role data_plane"},
		{"another protocol version",
		 {.self = 1, .protocol_version = 3},
		 "hello: protocol version differs"},
		{"the CA of strangers", {.self = 1, .ca = &stranger}, ""},
	};
	for (const auto &one : cases) {
		CAPTURE(one.what);
		Node caller{one.caller};
		Node member{{.self = 2}};
		caller.link().set_peers({{2, member.endpoint()}});
		caller.link().send(heartbeat(1, 2, 1));
		REQUIRE(caller.eventually([&] { return caller.unreachable > 0; }));
		CHECK_FALSE(caller.status_of(2).connected);
		CHECK(caller.status_of(2).last_error.contains(one.reason));
		// And the member would not speak to it either.
		member.link().set_peers({{1, caller.endpoint()}});
		REQUIRE(member.eventually([&] { return member.unreachable > 0; }));
		CHECK_FALSE(member.status_of(1).connected);
		CHECK(member.status_of(1).sent == 0);
		CHECK(member.received().empty());
		CHECK(caller.received().empty());
	}
}

TEST_CASE("members of neighbouring protocol versions speak with each other")
{
	Node older{{.self = 1}};
	Node newer{{.self = 2, .protocol_version = 2}};
	connect(older, 1, newer, 2);
	connect(newer, 2, older, 1);
}

TEST_CASE("a node that is no member is refused")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	b.stranger = 1;
	a.link().set_peers({{2, b.endpoint()}});
	REQUIRE(a.eventually([&] { return errors_of(a.status_of(2), PeerError::remote) > 0; }));
	CHECK(a.status_of(2).last_error == "1 is not a member of this cluster");
	b.stranger = 0;
	CHECK(a.eventually([&] { return a.status_of(2).connected; }));
}

TEST_CASE("a clone is refused while the original answers, which keeps its stream")
{
	Node original{{.self = 1}};
	Node b{{.self = 2}};
	connect(original, 1, b, 2);
	Node clone{{.self = 1}};
	clone.link().set_peers({{2, b.endpoint()}});
	REQUIRE(clone.eventually([&] { return errors_of(clone.status_of(2), PeerError::remote) > 0; }));
	CHECK(clone.status_of(2).last_error.contains("was this machine cloned?"));
	original.link().send(heartbeat(1, 2, 7));
	REQUIRE(b.eventually([&] { return !b.received().empty(); }));
	CHECK(b.received_from(1) == numbers(7, 7));
	original.stop(); // a node that has moved looks the same
	CHECK(clone.eventually([&] { return clone.status_of(2).connected; }));
}

TEST_CASE("delivery resumes after the late hello of an abandoned stream has displaced a peer's stream")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	Node abandoned{{.self = 1}};
	for (Node *each : {&a, &abandoned}) {
		each->link().set_peers({{2, b.endpoint()}});
		REQUIRE(each->eventually([&] { return each->status_of(2).connected; }));
	}
	abandoned.stop();
	CHECK(a.eventually([&] {
		a.link().send(heartbeat(1, 2, 7));
		return !b.received().empty();
	}));
}

TEST_CASE("nothing is sent to a member that answers at another member's endpoint")
{
	Node a{{.self = 1}};
	Node impostor{{.self = 3}};
	a.link().set_peers({{2, impostor.endpoint()}});
	a.link().send(heartbeat(1, 2, 1));
	REQUIRE(a.eventually([&] { return a.unreachable > 0; }));
	CHECK_FALSE(a.status_of(2).connected);
	CHECK(a.status_of(2).sent == 0);
	CHECK(impostor.received().empty());
}

TEST_CASE("a peer that comes back is reached again")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	connect(a, 1, b, 2);
	b.stop();
	REQUIRE(a.eventually([&] { return a.unreachable > 0; }));
	REQUIRE(a.eventually([&] {
		return a.status_of(2).last_error == "Failed to connect to remote host: Connection refused";
	}));
	CHECK_FALSE(a.status_of(2).connected);
	b.start();
	REQUIRE(a.eventually([&] { return a.status_of(2).connected; }));
	a.link().send(heartbeat(1, 2, 5));
	REQUIRE(b.eventually([&] { return !b.received().empty(); }));
	CHECK(b.received_from(1) == numbers(5, 5));
	CHECK(errors_of(a.status_of(2), PeerError::transport) > 0);
}

TEST_CASE("the queued messages are dropped when a peer is offline for an election timeout")
{
	Node a{{.self = 1}};
	a.link().set_peers({{2, "127.0.0.1:1"}});
	a.link().send(heartbeat(1, 2, 1));
	REQUIRE(a.eventually([&] { return a.unreachable > 0; }));
	CHECK(a.status_of(2).dropped == 0);
	a.clock->advance(30s);
	CHECK(a.eventually([&] { return a.status_of(2).dropped == 1; }));
}

TEST_CASE(
	"a peer that falls silent is dialled again after one election timeout; until then its clock is known")
{
	Node a{{.self = 1}};
	Node b{{.self = 2, .clock_ms = 3'600'000}};
	Relay relay(b.link().endpoint().port);
	a.link().set_peers({{2, relayed(relay)}});
	REQUIRE(a.eventually([&] { return a.status_of(2).connected; }));
	CHECK(a.status_of(2).is_unheard);
	a.clock->advance(8s); // a ping is due, its pong keeps the stream
	REQUIRE(a.eventually([&] { return a.round_trips > 0; }));
	CHECK_FALSE(a.status_of(2).is_unheard);
	CHECK(a.unreachable == 0);
	CHECK(a.status_of(2).round_trip);
	CHECK(a.status_of(2).round_trips.count > 0);
	REQUIRE(a.status_of(2).clock_ahead);
	CHECK(*a.status_of(2).clock_ahead <= 1h); // b's clock does not advance
	CHECK(*a.status_of(2).clock_ahead > 50min);
	relay.stall(true);
	a.clock->advance(30s);
	REQUIRE(a.eventually([&] { return a.unreachable > 0; }));
	CHECK(errors_of(a.status_of(2), PeerError::timeout) > 0);
	relay.stall(false);
	REQUIRE(a.eventually([&] { return a.status_of(2).connected; }));
	CHECK(relay.connections() >= 2);
	CHECK_FALSE(a.status_of(2).is_unheard); // the same process
	a.link().send(heartbeat(1, 2, 6));
	CHECK(b.eventually([&] { return b.received_from(1) == numbers(6, 6); }));
}

TEST_CASE("certificates are renewed while messages flow, and none is lost")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	connect(a, 1, b, 2);
	const std::size_t seen_by_a = a.certificates_seen();
	const std::size_t seen_by_b = b.certificates_seen();
	consensus::Index number = 0;
	constexpr consensus::Index batch = 500;
	for (int renewal = 1; renewal <= 3; renewal++) {
		Node &renewing = renewal % 2 ? a : b;
		renewing.write_identity();
		for (consensus::Index end = number + batch; number < end;) {
			number++;
			a.link().send(append(1, 2, number, 5000));
			b.link().send(heartbeat(2, 1, number));
			if (number % batch == batch / 2)
				REQUIRE(renewing.link().reload());
		}
		REQUIRE(b.eventually([&] { return b.received_from(1).size() >= number; }));
		REQUIRE(a.eventually([&] { return a.received_from(2).size() >= number; }));
	}
	CHECK(b.received_from(1) == numbers(1, number));
	CHECK(a.received_from(2) == numbers(1, number));
	// Streams in both directions know the new certificates.
	CHECK(b.eventually([&] { return b.certificates_seen() >= seen_by_b + 2; }));
	CHECK(a.eventually([&] { return a.certificates_seen() >= seen_by_a + 1; }));
	CHECK(a.status_of(2).dropped == 0);
	CHECK(b.status_of(1).dropped == 0);
	CHECK(a.unreachable == 0);
	CHECK(b.unreachable == 0);
}

TEST_CASE("a renewal during a connection attempt does not report the peer as unreachable")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	Relay relay(b.link().endpoint().port);
	relay.stall(true);
	a.link().set_peers({{2, relayed(relay)}});
	REQUIRE(a.eventually([&] { return relay.connections() > 0; }));
	a.write_identity();
	REQUIRE(a.link().reload());
	relay.stall(false);
	REQUIRE(a.eventually([&] { return a.status_of(2).connected; }));
	CHECK(a.unreachable == 0);
	CHECK(errors_of(a.status_of(2), PeerError::transport) == 0);
}

TEST_CASE("a member that renewed asks its peers to dial again, and they do not wait for the end of the old "
	  "stream")
{
	Node a{{.self = 1}};
	Node b{{.self = 2, .limits = {.replace_within = 1h}}};
	Relay relay(b.link().endpoint().port);
	a.link().set_peers({{2, relayed(relay)}});
	REQUIRE(a.eventually([&] { return a.status_of(2).connected; }));
	b.write_identity();
	REQUIRE(b.link().reload());
	REQUIRE(a.eventually([&] { return relay.connections() == 2 && a.status_of(2).connected; }));
	a.link().send(heartbeat(1, 2, 1));
	CHECK(b.eventually([&] { return b.received_from(1) == numbers(1, 1); }));
	CHECK(a.unreachable == 0);
}

TEST_CASE("certificates that cannot be used change nothing")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	connect(a, 1, b, 2);
	const TestCertificate other = certify(1);
	SystemFiles files;
	REQUIRE(files.write_synced(a.path("node.key"), other.key_pem)); // not the certificate's
	const auto mixed = a.link().reload();
	REQUIRE(!mixed);
	CHECK(mixed.error().kind == ErrorKind::invalid_argument);
	REQUIRE(files.write_synced(a.path("ca.crt"), "nonsense"));
	CHECK(!a.link().reload());
	REQUIRE(files.remove(a.path("node.crt")));
	CHECK(!a.link().reload());
	a.link().send(heartbeat(1, 2, 1));
	b.link().send(heartbeat(2, 1, 1));
	CHECK(b.eventually([&] { return b.received().size() == 1; }));
	CHECK(a.eventually([&] { return a.received().size() == 1; }));
	CHECK(a.unreachable == 0);
}

TEST_CASE("two feature levels work in one cluster and know of each other")
{
	Node a{{.self = 1, .feature_level = 10}};
	Node b{{.self = 2, .feature_level = 11}};
	connect(a, 1, b, 2);
	a.link().send(heartbeat(1, 2, 1));
	b.link().send(heartbeat(2, 1, 2));
	CHECK(b.eventually([&] { return b.received_from(1) == numbers(1, 1); }));
	CHECK(a.eventually([&] { return a.received_from(2) == numbers(2, 2); }));
	CHECK(a.status_of(2).feature_level == 11);
	CHECK(b.status_of(1).feature_level == 10);
}

TEST_CASE("a member reports its enforced policy revision to its peers, and a long fault is truncated")
{
	const std::string umlauts = [] {
		std::string words = "x";
		while (words.size() < 2 * PolicyReport::fault_limit_bytes)
			words += "\u00fc"; // two bytes: the limit falls into the middle of one
		return words;
	}();
	Node a{{.self = 1, .election_timeout = 1s}};
	Node b{{.self = 2, .policy = [&] { return PolicyReport{6, 7, umlauts}; }}};
	connect(a, 1, b, 2);
	REQUIRE(a.eventually([&] { return a.status_of(2).policy.has_value(); }));
	const PolicyReport told = *a.status_of(2).policy;
	CHECK(told.enforced == 6);
	CHECK(told.known == 7);
	CHECK(told.fault == umlauts.substr(0, PolicyReport::fault_limit_bytes - 1));
	CHECK_FALSE(b.status_of(1).policy);
}

TEST_CASE("an invalid message is refused and counted, and the next one is accepted")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	connect(a, 1, b, 2);
	Message unknown = heartbeat(1, 2, 1);
	unknown.kind = static_cast<MessageKind>(99);
	a.link().send(unknown);
	Message forged = heartbeat(3, 2, 2);
	a.link().send(forged);
	a.link().send(heartbeat(1, 2, 3));
	REQUIRE(b.eventually([&] { return !b.received().empty(); }));
	CHECK(b.received_from(1) == numbers(3, 3));
	CHECK(b.status_of(1).refused == 2);
}

TEST_CASE("an evicted node's streams end at once in both directions")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	connect(a, 1, b, 2);
	b.stranger = 1;
	b.link().close_peer(1);
	CHECK(b.link().peers().empty());
	REQUIRE(a.eventually([&] { return a.unreachable > 0; }));
	REQUIRE(a.eventually([&] { return errors_of(a.status_of(2), PeerError::remote) > 0; }));
	CHECK_FALSE(a.status_of(2).connected);
	b.link().send(heartbeat(2, 1, 1)); // no longer a peer
	CHECK(a.received().empty());
}

TEST_CASE("a peer that is removed from the list still gets its queued messages")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	connect(a, 1, b, 2);
	constexpr consensus::Index count = 200;
	for (consensus::Index number = 1; number <= count; number++)
		a.link().send(append(1, 2, number, 10000));
	a.link().set_peers({});
	CHECK(b.eventually([&] { return b.received_from(1).size() == count; }));
	CHECK(a.link().peers().empty());
	CHECK(a.unreachable == 0);
}

TEST_CASE("a peer that moved is dialled at its new endpoint")
{
	Node a{{.self = 1}};
	Node b{{.self = 2}};
	Node moved{{.self = 2}};
	connect(a, 1, b, 2);
	a.link().set_peers({{2, moved.endpoint()}});
	a.link().send(heartbeat(1, 2, 4));
	a.link().send(heartbeat(1, 2, 5));
	REQUIRE(a.eventually([&] { return a.status_of(2).sent == 2; }));
	CHECK(moved.eventually([&] { return moved.received_from(1) == numbers(4, 5); }));
	CHECK(b.received().empty());
}

TEST_CASE("a second transport on the same address is refused, as are options that make no sense")
{
	Node a{{.self = 1}};
	const auto refusal = [&](auto change) {
		TransportOptions options = a.options();
		options.staging_directory = a.path("other");
		options.bind.port = 0;
		change(options);
		const auto started = Transport::start(options, {});
		return started ? "started" : started.error().what;
	};
	CHECK(refusal([&](TransportOptions &o) { o.bind = a.link().endpoint(); }) ==
	      "cluster listener: " + a.endpoint() + ": Address already in use");
	CHECK(refusal([](TransportOptions &o) { o.self = 0; }) ==
	      "cluster transport: this node has no raft id");
	CHECK(refusal([](TransportOptions &o) { o.cluster_id = "home"; }) ==
	      "cluster transport: cluster id 'home' is no UUID");
	CHECK(refusal([](TransportOptions &o) { o.election_timeout = 0s; }) ==
	      "cluster transport: the election timeout is not positive");
	CHECK(refusal([](TransportOptions &o) { o.limits.piece_bytes = 0; }) ==
	      "cluster transport: piece_bytes is not 1 KiB to 1 MiB");
	CHECK(refusal([](TransportOptions &o) { o.limits.snapshot_chunk_bytes = 2 << 20; }) ==
	      "cluster transport: image_chunk_bytes is not 1 byte to 1 MiB");
	CHECK(refusal([](TransportOptions &o) { o.key_path += ".gone"; }).contains("node.key.gone"));
}

TEST_SUITE_END();
