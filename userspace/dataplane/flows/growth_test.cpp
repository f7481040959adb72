// Tests the doubling of the flow table while flows begin, send and end.
#include "dataplane/flows/test_world.h"

#include <doctest/doctest.h>

#include <utility>

using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

namespace {

constexpr std::uint32_t initial_entries = 1024, max_entries = 16384;

struct Growing : World {
	Growing() : World(max_entries)
	{
		config->flow_line_mask = initial_entries - 1;
		config->flow_bits_made = 10;
		restart();
	}
	void restart()
	{
		DataplaneMemory memory{config.get(), &active, nodes, decisions, lines, hops};
		memory.growing = config.get();
		memory.map_lines = [this](std::uint32_t) { return can_map; };
		tracker = std::make_unique<Tracker>(
			memory, next_hops, events, [this] { return random = random * 1664525 + 1013904223; },
			now_ns);
	}
	// One round of the poller, and one of neuwerkd.
	void turn()
	{
		now_ns += second_ns / 100;
		tracker->advance(now_ns, 64);
		config->flow_bits_made = std::max(config->flow_bits_made, config->flow_bits_wanted);
	}
	nw_verdict send(std::uint32_t flow)
	{
		auto frame = bytes_of(
			{.source_port = static_cast<std::uint16_t>(2000 + flow), .destination_port = 9});
		return arrive(frame, inside_port).verdict;
	}
	void begin_flows(std::uint32_t count)
	{
		for (; flow_count < count; flow_count++)
			REQUIRE(send(flow_count) == NW_VERDICT_forwarded_by_poller);
	}
	// Flows of which a packet in each direction gets through, without a new flow.
	std::uint32_t working_flows()
	{
		const int started = events.count(NW_EVENT_flow_started);
		std::uint32_t working = 0;
		for (std::uint32_t flow = 0; flow < flow_count; flow++) {
			auto answer = bytes_of({server, external, 9, static_cast<std::uint16_t>(2000 + flow)},
					       outside_port);
			working += arrive(answer, outside_port).verdict == NW_VERDICT_forwarded_by_poller &&
				   send(flow) == NW_VERDICT_forwarded_by_poller;
		}
		return working - static_cast<std::uint32_t>(events.count(NW_EVENT_flow_started) - started);
	}

	std::uint32_t flow_count = 0;
	bool can_map = true;
};

} // namespace

TEST_CASE("no flow notices that the table doubles, and each ends in time with all its packets")
{
	Growing world;
	std::uint64_t sent = 0;
	int turns_with_moves = 0;
	while (world.flow_count < 4000) {
		world.begin_flows(world.flow_count + 1 + world.flow_count / 200);
		world.turn();
		if (!world.config->flows_move)
			continue;
		turns_with_moves++;
		REQUIRE(world.working_flows() == world.flow_count);
		sent += world.flow_count;
	}
	CHECK(world.tracker->table().size() == max_entries);
	CHECK(turns_with_moves > 12);
	world.wait_s(280);
	CHECK(world.live_lines() == 2 * world.flow_count);
	world.wait_s(40);
	CHECK(world.used_lines() == 0);
	FlowTraffic sum;
	for (const FlowTraffic &traffic : world.events.ended_traffic) {
		sum.out.packets += traffic.out.packets;
		sum.in.packets += traffic.in.packets;
	}
	CHECK(sum.out.packets == sent + world.flow_count);
	CHECK(sum.in.packets == sent);
	CHECK(world.tracker->translated_flows(0) == 0);
}

TEST_CASE("runs around the end of a crowded table survive its doubling")
{
	for (std::uint64_t seed = 1; seed <= 100; seed++) {
		Growing world;
		world.config->hash_seed = seed * 0x9e3779b97f4a7c15;
		world.begin_flows(290);
		world.wait_s(1);
		world.turn();
		world.wait_s(1);
		REQUIRE(world.tracker->table().size() == 2 * initial_entries);
		REQUIRE(world.config->flows_move == 0);
		REQUIRE(world.working_flows() == world.flow_count);
	}
}

TEST_CASE("a poller that takes over while entries move keeps every flow once")
{
	Growing world;
	world.config->flow_line_mask = max_entries / 2 - 1;
	world.restart();
	world.begin_flows(2100);
	while (std::cmp_equal(world.used_lines(), 2 * world.flow_count))
		world.turn();
	REQUIRE(world.config->flows_move == 1);
	// The previous poller died between publishing a moved entry and deleting its old copy.
	FlowTable table(world.lines, *world.config, 1);
	for (std::uint32_t index = max_entries / 4; std::cmp_equal(world.live_lines(), 2 * world.flow_count);
	     index++)
		if (const auto line = table.read(index);
		    line && table.home_of(table.tuple_of(*line)) >= max_entries / 2)
			REQUIRE(table.publish(*line, world.now_ns));
	world.restart();
	CHECK(world.tracker->status().adopted_flows == world.flow_count);
	CHECK(world.live_lines() == 2 * world.flow_count);
	world.wait_s(2);
	CHECK(world.config->flows_move == 0);
	CHECK(world.working_flows() == world.flow_count);
}

TEST_CASE("the table keeps its size while new segments are missing or cannot be mapped")
{
	Growing world;
	world.begin_flows(255);
	world.wait_s(1);
	CHECK(world.config->flow_bits_wanted == 0);
	world.begin_flows(256);
	world.wait_s(1);
	CHECK(world.config->flow_bits_wanted == 11);
	world.can_map = false;
	world.turn();
	world.wait_s(1);
	CHECK(world.tracker->table().size() == initial_entries);
	world.can_map = true;
	world.wait_s(11);
	CHECK(world.tracker->table().size() == 2 * initial_entries);
}

TEST_CASE("totals beyond the counters of an entry move with it")
{
	FlowNotes notes(4, 8);
	constexpr std::uint64_t gib = 1ull << 30, packet = 1ull << NW_TRAFFIC_BYTES_BITS;
	notes.begin(0, 1);
	notes.begin(1, 0);
	for (std::uint64_t i = 1; i <= 4; i++)
		notes.harvest(0, i * (packet + 50 * gib));
	REQUIRE(notes.grow(8));
	notes.move(0, 4);
	CHECK(notes.totals(4, 5 * packet + 201 * gib).bytes == 201 * gib);
	CHECK(notes.totals(4, 5 * packet + 201 * gib).packets == 5);
	CHECK(notes.partner(1) == 4);
	CHECK_FALSE(notes.has_begun(0));
}
