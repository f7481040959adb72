// Tests the stored form of a block, and that the latest event of a network wins in the store.
#include "features/blocklist/stored_blocks.h"

#include "controller/modes/fabric/event_log_fixture.h"
#include "features/blocklist/block_applier.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct BlockingMember : EventLogFixture {
	explicit BlockingMember(state::Store &store) : stored(log, store) {}

	std::size_t enforced_count()
	{
		CHECK(log.flush().empty());
		return count;
	}

	std::atomic<std::size_t> count = 0;
	Running<BlockApplier> log{*this,
				  [this](std::span<const dataplane::Block> blocks) -> Result<> {
					  count = blocks.size();
					  return {};
				  },
				  [] { return std::vector<Exemption>(); }};
	StoredBlocks stored;
};

} // namespace

TEST_CASE("a block is stored in format 1, and a member with an older event does not undo its end")
{
	const state::TemporaryStore store;
	const std::string network = "192.0.2.1/32";
	const auto record = [&] {
		return store->get("cluster/blocks/" + network).value().value_or(state::Record()).value;
	};
	BlockingMember first(*store);
	first.log.append("", first.event(topic::block, network, 9000));
	REQUIRE(first.stored.commit(network));
	CHECK(record() ==
	      R"({"by":"","text":"","until_ms":1800000009001,"format":1,"since_ms":1800000000001,)"
	      R"("stamp":117964800000065536})");
	CHECK(BlockingMember(*store).enforced_count() == 1);

	first.log.append("", first.event(topic::unblock, network, 0));
	REQUIRE(first.stored.commit(network));
	const std::string ended = record();
	BlockingMember late(*store);
	late.log.append("", late.event(topic::block, network, 9000));
	CHECK(late.stored.commit(network));
	CHECK(late.enforced_count() == 0);
	CHECK(record() == ended);
}
