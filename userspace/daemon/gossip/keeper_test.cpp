// What was heard is in XDP, outlives the process, and reaches the Store.
#include "daemon/gossip/keeper.h"

#include "base/files.h"
#include "base/temporary_directory.h"
#include "records/records.h"
#include "state/temporary_store.h"

#include <doctest/doctest.h>

#include <atomic>
#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct KeeperBench {
	std::unique_ptr<Keeper> start()
	{
		const auto set_blocks = [this](std::span<const dataplane::Block> blocks) -> Result<> {
			if (is_xdp_broken)
				return fail(ErrorKind::internal, "no memory");
			block_count = blocks.size();
			return {};
		};
		return std::make_unique<Keeper>(
			Keeper::Parts{folder.path(), [this] { return now_ms.load(); }, set_blocks,
				      [] { return std::vector<Exemption>(); },
				      [this] { return Instant(std::chrono::milliseconds(steady_ms)); }});
	}
	fabric::Event event(std::string_view name, const std::string &subject, std::int64_t life_ms)
	{
		const std::int64_t at_ms = ++now_ms;
		return {std::string(name),  subject, to_payload({.until_ms = at_ms + life_ms}),
			"signer",           at_ms,   static_cast<std::uint64_t>(at_ms) << 16,
			"record " + subject};
	}
	[[nodiscard]] bool refuses(const Keeper &keeper, const std::string &token) const
	{
		return keeper.ask([&](const Restrictions &all) {
			return all.in_force(topic::token, token, now_ms) != nullptr;
		});
	}

	TemporaryDirectory folder;
	std::atomic<std::int64_t> now_ms = 1'800'000'000'000;
	std::atomic<std::int64_t> steady_ms = 0;
	std::atomic<std::size_t> block_count = 0;
	std::atomic<bool> is_xdp_broken = false;
};

// A real engine that reports itself as a follower. It delays one proposal, as the way to a leader does.
class FollowerEngine final : public consensus::ConsensusEngine {
public:
	explicit FollowerEngine(std::unique_ptr<ConsensusEngine> engine) : engine_(std::move(engine)) {}

	// `before` runs when the next proposal was built, and before it is committed.
	void delay_next(std::function<void()> before)
	{
		const std::lock_guard lock(mutex_);
		before_ = std::move(before);
	}
	void propose(std::string command, consensus::Done done) override
	{
		std::unique_lock lock(mutex_);
		const auto before = std::exchange(before_, {});
		lock.unlock();
		if (before)
			before();
		engine_->propose(std::move(command), std::move(done));
	}
	[[nodiscard]] consensus::Status status() const override
	{
		consensus::Status status = engine_->status();
		status.role = consensus::Role::follower;
		return status;
	}
	Result<consensus::Index> read_barrier() override
	{
		return engine_->read_barrier();
	}
	Result<> make_durable() override
	{
		return engine_->make_durable();
	}
	Result<> change_members(std::vector<consensus::MemberChange>) override
	{
		return {};
	}
	Result<> transfer_leadership(consensus::NodeId) override
	{
		return {};
	}
	void receive(consensus::Message, std::string) override {}
	void report_unreachable(consensus::NodeId) override {}
	void report_snapshot(consensus::NodeId, bool) override {}
	[[nodiscard]] std::optional<std::string> image_path(const std::string &) const override
	{
		return std::nullopt;
	}
	void stop() override
	{
		engine_->stop();
	}

private:
	std::unique_ptr<ConsensusEngine> engine_;
	std::mutex mutex_;
	std::function<void()> before_;
};

} // namespace

TEST_CASE_FIXTURE(KeeperBench,
		  "blocks are in force again before the start goes on, but not those that have ended")
{
	auto keeper = start();
	CHECK_FALSE(Journal(folder.path()).exists());
	keeper->hear("f", event(topic::block, "192.0.2.1", 1000));
	keeper->hear("", event(topic::block, "192.0.2.2", 9000));
	CHECK(keeper->settle().empty());
	CHECK(block_count == 2);
	keeper.reset();
	now_ms += 2000;
	keeper = start();
	CHECK(block_count == 1);
	CHECK(keeper->records("f") == std::vector<std::string>{"record 192.0.2.1"});
	keeper.reset();
	std::filesystem::remove_all(folder.path());
	keeper = start();
	CHECK(block_count == 0);
}

TEST_CASE_FIXTURE(KeeperBench, "a block that XDP does not take is told, and tried again")
{
	const auto keeper = start();
	is_xdp_broken = true;
	keeper->hear("f", event(topic::block, "192.0.2.1", 9000));
	CHECK(keeper->settle() == std::vector<std::string>{"blocks are not enforced: no memory"});
	is_xdp_broken = false;
	keeper->hear("f", event("custom.x", "wakes it", 0));
	CHECK(keeper->settle().empty());
	CHECK(block_count == 1);
}

TEST_CASE_FIXTURE(KeeperBench, "a flood of custom events pushes no revocation out of the journal")
{
	auto keeper = start();
	keeper->hear("f", event(topic::token, "t", 90 * retention_ms));
	for (int number = 0; number < Journal::event_limit_count + 50; number++)
		keeper->hear("f", event("custom.x", std::to_string(number), 0));
	CHECK(keeper->settle().empty());
	const auto records = keeper->records("f");
	REQUIRE(records.size() == Journal::event_limit_count + 1);
	CHECK(records[0] == "record t");
	CHECK(records[1] == "record 50");
	now_ms += 2 * retention_ms;
	steady_ms += 2 * retention_ms;
	keeper->hear("f", event("custom.x", "last", 0));
	CHECK(keeper->settle().empty());
	keeper.reset();
	keeper = start();
	CHECK(keeper->records("f").size() == 1);
	CHECK(refuses(*keeper, "t"));
}

TEST_CASE_FIXTURE(KeeperBench, "a revocation comes back from the Store when the journal is damaged")
{
	state::TemporaryStore store;
	auto keeper = start();
	keeper->follow(*store);
	keeper->hear("f", event(topic::token, "t", 90 * retention_ms));
	CHECK(keeper->settle().empty());
	REQUIRE(store->write({{state::put("after", "it")}, "test"}));
	keeper.reset();
	REQUIRE(SystemFiles().write_synced(folder.path() + "/events.db", std::string(8192, 'x')));
	keeper = start();
	CHECK_FALSE(refuses(*keeper, "t"));
	CHECK(keeper->faults().empty());
	keeper->follow(*store);
	CHECK(refuses(*keeper, "t"));
}

TEST_CASE_FIXTURE(KeeperBench,
		  "a clock that is a year ahead for a while, also at a start, ends no revocation for good")
{
	constexpr std::int64_t year_ms = 365 * retention_ms;
	auto keeper = start();
	keeper->hear("f", event(topic::token, "leaked", 60'000));
	fabric::Event late = event(topic::session, "ended", 2 * year_ms); // makes it write
	now_ms += year_ms;
	for (int restart = 0; restart < 2; restart++, late.stamp++) {
		keeper->hear("f", late);
		CHECK(keeper->settle().empty());
		keeper.reset();
		keeper = start();
	}
	now_ms -= year_ms;
	CHECK(refuses(*keeper, "leaked"));
}

TEST_CASE_FIXTURE(KeeperBench, "a follower with stale records does not shorten a newer revocation")
{
	FollowerEngine *engine = nullptr;
	state::Options options;
	options.open_engine =
		[&](const consensus::Options &own,
		    consensus::StateMachine &machine) -> Result<std::unique_ptr<consensus::ConsensusEngine>> {
		auto follower =
			std::make_unique<FollowerEngine>(consensus::open_engine(own, machine).value());
		engine = follower.get();
		return follower;
	};
	state::TemporaryStore store(options);
	const std::string key = std::string(records::key::revocations) + "token/t";
	const auto stored_until_ms = [&] {
		REQUIRE(store->write({{state::put("after", "the keeper's proposal")}, "test"}));
		return read_event({std::string(topic::token), "t", store->get(key).value().value().value})
			.until_ms;
	};
	const auto keeper = start();
	keeper->follow(*store, false);
	keeper->hear("", event(topic::token, "t", 1000));
	REQUIRE(keeper->settle().empty());
	REQUIRE(keeper->await_stored({std::string(topic::token), "t"}));
	CHECK(stored_until_ms() == now_ms + 1000);

	const std::int64_t longer_ms = now_ms + 90 * retention_ms;
	engine->delay_next([&] {
		CHECK(store->write({{state::put(key, to_payload({.until_ms = longer_ms}))}, "another node"}));
	});
	keeper->hear("", event(topic::token, "t", 2000));
	REQUIRE(keeper->settle().empty());
	CHECK(stored_until_ms() == longer_ms);
}
