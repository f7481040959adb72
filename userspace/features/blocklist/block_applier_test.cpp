// Tests that blocks reach the dataplane and survive a restart.
#include "features/blocklist/block_applier.h"

#include "controller/modes/fabric/event_log_fixture.h"

#include <doctest/doctest.h>

#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct BlockFixture : EventLogFixture {
	auto start()
	{
		const auto set_blocks = [this](std::span<const dataplane::Block> blocks) -> Result<> {
			if (is_xdp_broken)
				return fail(ErrorKind::internal, "no memory");
			block_count = blocks.size();
			return {};
		};
		return std::make_unique<Running<BlockApplier>>(*this, set_blocks,
							       [] { return std::vector<Exemption>(); });
	}

	std::atomic<std::size_t> block_count = 0;
	std::atomic<bool> is_xdp_broken = false;
};

} // namespace

TEST_CASE_FIXTURE(BlockFixture,
		  "blocks are enforced again before the start continues, but not those that have ended")
{
	auto log = start();
	CHECK_FALSE(EventDatabase(folder.path()).exists());
	log->append("f", event(topic::block, "192.0.2.1", 1000));
	log->append("", event(topic::block, "192.0.2.2", 9000));
	CHECK(log->flush().empty());
	CHECK(block_count == 2);
	log.reset();
	now_ms += 2000;
	log = start();
	CHECK(block_count == 1);
	CHECK(log->records("f") == std::vector<std::string>{"record 192.0.2.1"});
	log.reset();
	std::filesystem::remove_all(folder.path());
	log = start();
	CHECK(block_count == 0);
}

TEST_CASE_FIXTURE(BlockFixture, "a block that XDP does not take is reported, and tried again")
{
	const auto log = start();
	is_xdp_broken = true;
	log->append("f", event(topic::block, "192.0.2.1", 9000));
	CHECK(log->flush() == std::vector<std::string>{"blocks are not enforced: no memory"});
	is_xdp_broken = false;
	log->append("f", event("custom.x", "wakes it", 0));
	CHECK(log->flush().empty());
	CHECK(block_count == 1);
}
