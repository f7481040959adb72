// Checks that no tag hides a flow entry from XDP.
#include "dataplane/flows/flow_tags.h"

#include "dataplane/flows/test_world.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

namespace {

struct TaggedWorld : World {
	explicit TaggedWorld(std::uint32_t entry_count) : World(entry_count)
	{
		tags.resize(NW_TAG_HEADER_WORDS + entry_count / NW_TAGS_PER_WORD);
		start();
	}

	[[nodiscard]] std::span<const __u8> slot_tags() const
	{
		return {reinterpret_cast<const __u8 *>(&tags[NW_TAG_HEADER_WORDS]), lines.size()};
	}

	[[nodiscard]] int wrong_tags() const
	{
		int count = 0;
		for (std::uint32_t slot = 0; slot < lines.size(); slot++) {
			const __u8 tag = slot_tags()[slot];
			const auto entry = tracker->table().read(slot);
			const nw_tuple tuple = tracker->table().tuple_of(lines[slot]);
			count += tag != NW_TAG_UNKNOWN &&
				 (entry ? tag != nw_tag_of(nw_flow_hash(&tuple, config->hash_seed))
					: (tag == NW_TAG_UNUSED) != (lines[slot].sequence == 0));
		}
		return count;
	}

	void open_flow(std::uint16_t port)
	{
		auto frame = bytes_of({.source_port = port});
		(void)arrive(frame, inside_port);
	}
};

} // namespace

TEST_CASE("tags stay correct while flows begin and end, the poller restarts and neuwerkd clears the tags")
{
	TaggedWorld world(256);
	std::minstd_rand random(world.random);
	for (int step = 0; step < 2000; step++) {
		const auto choice = random() % 100;
		if (choice < 70)
			world.open_flow(static_cast<std::uint16_t>(1024 + random() % 500));
		else if (choice < 96)
			world.wait_s(1);
		else if (choice < 98)
			world.start();
		else
			std::ranges::fill(world.tags, 0);
		CAPTURE(step);
		REQUIRE(world.wrong_tags() == 0);
	}
	world.wait_s(60);
	CHECK(std::ranges::count(world.slot_tags(), NW_TAG_UNUSED) == 256);
}

TEST_CASE("the poller does not sleep before it has filled in the cleared tags")
{
	TaggedWorld world(16384);
	world.open_flow(40000);
	world.wait_s(1);
	std::ranges::fill(world.tags, 0);
	int round_count = 0;
	do
		world.tracker->advance(world.now_ns, 1);
	while (world.tracker->next_due_ns() == 0 && ++round_count < 100);
	CHECK(round_count > 1);
	CHECK(std::ranges::count(world.slot_tags(), NW_TAG_UNKNOWN) == 0);
}

TEST_CASE("tags that are filled in during a brief change of the SNAT address are correct after it")
{
	TaggedWorld world(1024);
	world.open_flow(40000);
	const nw_address address =
		std::exchange(world.config->external[0], nw_mapped_ipv4(NW_BE32(external + 1)));
	FlowTable(world.lines, *world.config, 1, world.tags).fill_tags();
	world.config->external[0] = address;
	REQUIRE(world.live_lines() == 2);
	CHECK(world.wrong_tags() == 0);
}
