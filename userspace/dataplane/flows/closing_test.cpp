// Tests the end of TCP connections, including stray resets and the reuse of ports.
#include "dataplane/flows/tracker.h"

#include "dataplane/flows/test_world.h"

#include <doctest/doctest.h>

#include <map>
#include <utility>

using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

namespace {

constexpr std::uint8_t syn = NW_SEEN_SYN, ack = NW_SEEN_ACK, fin = NW_SEEN_FIN | NW_SEEN_ACK,
		       rst = NW_SEEN_RST;

// One client port and its external port.
struct Connection {
	World *world = nullptr;
	std::uint32_t host = client;
	std::uint16_t port = 40000;
	std::uint32_t remote = server;
	std::uint16_t outside = 0;

	bool sends(std::uint8_t flags)
	{
		auto bytes = bytes_of({.source = host,
				       .destination = remote,
				       .source_port = port,
				       .destination_port = 80,
				       .protocol = NW_PROTOCOL_TCP,
				       .tcp_flags = flags});
		const bool has_left =
			world->arrive(bytes, inside_port).verdict == NW_VERDICT_forwarded_by_poller;
		if (has_left)
			outside = NW_HOST16(look(bytes).packet.tuple.source_port_be);
		return has_left;
	}

	// True when the packet reaches this client.
	bool receives(std::uint8_t flags)
	{
		auto bytes = bytes_of({.source = remote,
				       .destination = external,
				       .source_port = 80,
				       .destination_port = outside,
				       .protocol = NW_PROTOCOL_TCP,
				       .tcp_flags = flags},
				      outside_port);
		if (world->arrive(bytes, outside_port).verdict != NW_VERDICT_forwarded_by_poller)
			return false;
		const nw_tuple tuple = look(bytes).packet.tuple;
		return tuple.destination.word_be[3] == NW_BE32(host) &&
		       tuple.destination_port_be == NW_BE16(port);
	}

	bool opens()
	{
		return sends(syn) && receives(syn | ack) && sends(ack);
	}
	bool closes(bool server_first)
	{
		return server_first ? receives(fin) && sends(fin) && receives(ack)
				    : sends(fin) && receives(fin) && sends(ack);
	}
};

} // namespace

TEST_CASE("a stray RST leaves an idle connection four minutes, however short tcp_closing_s is")
{
	for (const bool from_client : {true, false}) {
		CAPTURE(from_client);
		World world;
		world.config->timeouts.tcp_closing_s = 2;
		Connection connection{&world};
		REQUIRE(connection.opens());
		CHECK((from_client ? connection.sends(rst) : connection.receives(rst)));
		world.wait_s(238);
		CHECK(world.live_lines() == 2);

		// Traffic in both directions shows that the connection is alive, and restores its idle
		// timeout.
		CHECK((from_client ? connection.receives(ack) : connection.sends(ack)));
		world.wait_s(200);
		CHECK((from_client ? connection.sends(ack) : connection.receives(ack)));
		world.wait_s(7200);
		CHECK(world.live_lines() == 2);
		CHECK(connection.sends(ack));
	}
}

TEST_CASE("retransmissions to a host that reset its connection and went away do not keep the flow")
{
	World world;
	world.config->timeouts.tcp_closing_s = 2;
	Connection connection{&world};
	REQUIRE(connection.opens());
	REQUIRE(connection.sends(rst));
	for (const std::uint64_t wait_s : {1, 2, 4, 8, 16, 32, 64, 120}) {
		world.wait_s(wait_s);
		CHECK(connection.receives(ack));
	}
	world.wait_s(243);
	CHECK(world.live_lines() == 0);
	CHECK(world.events.all.back().reason == NW_END_tcp_rst);
}

TEST_CASE("a refused connection is gone after tcp_closing_s")
{
	World world;
	world.config->timeouts.tcp_closing_s = 5;
	Connection connection{&world};
	REQUIRE(connection.sends(syn));
	REQUIRE(connection.receives(rst | ack));
	world.wait_s(8);
	CHECK(world.live_lines() == 0);
}

TEST_CASE("a client that uses its port again gets through at once, and past a server in TIME-WAIT")
{
	World world;
	Connection connection{&world};
	REQUIRE(connection.opens());
	REQUIRE(connection.closes(true));
	const std::uint16_t before = connection.outside;
	CHECK(connection.opens());
	CHECK(connection.outside == before);
	CHECK(connection.closes(true));

	// The server treats the SYN as old and sends an ACK. The client resets that, and repeats its SYN.
	CHECK(connection.sends(syn));
	CHECK(connection.receives(ack));
	CHECK(connection.sends(rst));
	world.wait_s(1);
	CHECK(connection.opens());
	world.wait_s(7200);
	CHECK(world.live_lines() == 2);
}

TEST_CASE("closed flows make room when the table fills up, open ones stay")
{
	World world;
	for (std::uint16_t i = 0; i < 400; i++) {
		Connection connection{&world, client, static_cast<std::uint16_t>(2000 + i), server + i};
		REQUIRE(connection.opens());
		if (i % 2)
			REQUIRE(connection.closes(i % 4 == 1));
	}
	world.wait_s(15);
	CHECK(world.live_lines() == 2 * 384); // three quarters of 512
	CHECK(world.events.all.back().reason == NW_END_tcp_fin);
	for (std::uint16_t i = 0; i < 400; i += 2) {
		Connection open{&world, client, static_cast<std::uint16_t>(2000 + i), server + i};
		REQUIRE(open.sends(ack));
	}
}

TEST_CASE("90000 short connections of five clients to one server get a port each, within 9 seconds")
{
	World world(1 << 19);
	std::map<std::uint16_t, std::uint32_t> last_host; // that closed on this port
	std::uint32_t others = 0;
	for (std::uint32_t i = 0; i < 90000; i++) {
		if (i % 1000 == 0) {
			world.now_ns += second_ns / 10;
			if (world.tracker)
				world.tracker->advance(world.now_ns, 1 << 20);
		}
		Connection connection{&world, client + i % 5,
				      static_cast<std::uint16_t>(33000 + i / 5 % 28000)};
		CAPTURE(i);
		REQUIRE(connection.opens());
		REQUIRE(connection.closes(true));
		const auto [last, is_new] = last_host.try_emplace(connection.outside, connection.host);
		others += !is_new && last->second != connection.host;
		last->second = connection.host;
	}
	// Of these the server would have wanted a second SYN.
	CHECK(others == 0);
	CHECK(world.events.count(NW_EVENT_no_port) == 0);
}

TEST_CASE("a new flow is refused while no port can be reclaimed, and gets the next port that closes")
{
	World world(1 << 18);
	std::vector<Connection> open;
	for (std::uint32_t i = 0; i < external_port_count; i++) {
		open.push_back({&world, client + i});
		REQUIRE(open.back().opens());
	}
	Connection late{&world, client + external_port_count};
	CHECK_FALSE(late.sends(syn));
	CHECK(world.events.all.back().kind == NW_EVENT_no_port);

	Connection &ended = open[31000];
	REQUIRE(ended.closes(false));
	CHECK_FALSE(late.sends(syn)); // its last packet may still be in transit
	world.now_ns += 4 * second_ns;
	int tries = 1;
	while (!late.sends(syn) && tries < 300)
		tries++;
	CHECK(tries < 300);
	CHECK(late.outside == ended.outside);
	CHECK(late.receives(syn | ack));
	CHECK(open[31001].receives(ack));
}

TEST_CASE("whatever happens, no two live flows towards one remote share a port")
{
	for (const std::uint32_t seed : {1u, 2u}) {
		CAPTURE(seed);
		World world(1 << 18);
		world.config->timeouts.tcp_half_open_s = 7440;
		std::uint64_t state = seed;
		const auto below = [&](std::uint32_t limit) {
			state = state * 6364136223846793005 + 1442695040888963407;
			return static_cast<std::uint32_t>((state >> 33) % limit);
		};
		struct Holder {
			Connection connection;
			std::uint64_t closed_ns; // 0: live
		};
		std::map<std::pair<std::uint32_t, std::uint16_t>, Holder> holders; // remote, external port
		std::uint32_t refused = 0;
		const auto begin = [&](bool is_whole) {
			// Nearly all to one server, from hosts that often choose the same port.
			Connection made{&world, client + below(40),
					static_cast<std::uint16_t>(1 + below(65535)),
					server + (below(50) == 0)};
			if (!made.sends(syn)) {
				refused++;
				return;
			}
			const auto [place, is_new] =
				holders.try_emplace({made.remote, made.outside}, Holder{made, 0});
			const Holder &before = place->second;
			const bool is_same =
				before.connection.host == made.host && before.connection.port == made.port;
			REQUIRE((is_new || is_same ||
				 (before.closed_ns && before.closed_ns + 2 * second_ns < world.now_ns)));
			if (is_whole)
				REQUIRE((made.receives(syn | ack) && made.sends(ack)));
			const bool is_over = is_whole && below(100) < 60;
			if (is_over)
				REQUIRE(made.closes(below(2)));
			holders.insert_or_assign(place->first, Holder{made, is_over ? world.now_ns : 0});
		};
		for (std::uint32_t i = 0; i < external_port_count - 5000; i++)
			begin(false);
		for (std::uint32_t i = 0; i < 20000; i++) {
			if (below(1000) == 0) {
				world.now_ns += below(4) * second_ns;
				world.tracker->advance(world.now_ns, 1 << 20);
			}
			begin(true);
		}
		CHECK(refused < 20000);
		CHECK(world.events.count(NW_EVENT_flow_ended) > 0);
		for (auto &[where, holder] : holders)
			if (!holder.closed_ns)
				REQUIRE(holder.connection.receives(ack));
	}
}
