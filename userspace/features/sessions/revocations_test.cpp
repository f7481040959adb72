// Tests that revocations survive a restart and reach the store.
#include "features/sessions/revocations.h"

#include "base/files.h"
#include "controller/modes/fabric/event_log_fixture.h"
#include "store/records/records.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct RevocationFixture : EventLogFixture {
	auto start()
	{
		return std::make_unique<Running<Revocations>>(*this);
	}
	[[nodiscard]] bool refuses(const EventLog &log, const std::string &token) const
	{
		return log.read([&](const Restrictions &all) {
			return all.find_active(topic::token, token, now_ms) != nullptr;
		});
	}
};

// A real engine that reports itself as a follower. It delays one proposal, as forwarding to a leader does.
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

TEST_CASE_FIXTURE(RevocationFixture, "a flood of custom events pushes no revocation out of the database")
{
	auto log = start();
	log->append("f", event(topic::token, "t", 90 * retention_ms));
	for (int number = 0; number < EventDatabase::event_limit_count + 50; number++)
		log->append("f", event("custom.x", std::to_string(number), 0));
	CHECK(log->flush().empty());
	const auto records = log->records("f");
	REQUIRE(records.size() == EventDatabase::event_limit_count + 1);
	CHECK(records[0] == "record t");
	CHECK(records[1] == "record 50");
	now_ms += 2 * retention_ms;
	steady_ms += 2 * retention_ms;
	log->append("f", event("custom.x", "last", 0));
	CHECK(log->flush().empty());
	log.reset();
	log = start();
	CHECK(log->records("f").size() == 1);
	CHECK(refuses(*log, "t"));
}

TEST_CASE_FIXTURE(RevocationFixture, "a revocation comes back from the store when the database is damaged")
{
	state::TemporaryStore store;
	auto log = start();
	log->applier.follow(*store);
	log->append("f", event(topic::token, "t", 90 * retention_ms));
	CHECK(log->flush().empty());
	REQUIRE(store->write({{state::put("after", "it")}, "test"}));
	log.reset();
	REQUIRE(SystemFiles().write_synced(folder.path() + "/events.db", std::string(8192, 'x')));
	log = start();
	CHECK_FALSE(refuses(*log, "t"));
	CHECK(log->faults().empty());
	log->applier.follow(*store);
	CHECK(refuses(*log, "t"));
}

TEST_CASE_FIXTURE(RevocationFixture,
		  "a clock that is a year ahead for a while, also at a start, ends no revocation for good")
{
	constexpr std::int64_t year_ms = 365 * retention_ms;
	auto log = start();
	log->append("f", event(topic::token, "leaked", 60'000));
	fabric::Event late = event(topic::session, "ended", 2 * year_ms); // makes it write
	now_ms += year_ms;
	for (int restart = 0; restart < 2; restart++, late.stamp++) {
		log->append("f", late);
		CHECK(log->flush().empty());
		log.reset();
		log = start();
	}
	now_ms -= year_ms;
	CHECK(refuses(*log, "leaked"));
}

TEST_CASE_FIXTURE(RevocationFixture, "a follower with stale records does not shorten a newer revocation")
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
		REQUIRE(store->write({{state::put("after", "the log's proposal")}, "test"}));
		return read_event({std::string(topic::token), "t", store->get(key).value().value().value})
			.until_ms;
	};
	const auto log = start();
	log->applier.follow(*store, false);
	log->append("", event(topic::token, "t", 1000));
	REQUIRE(log->flush().empty());
	REQUIRE(log->applier.await_stored({std::string(topic::token), "t"}));
	CHECK(stored_until_ms() == now_ms + 1000);

	const std::int64_t longer_ms = now_ms + 90 * retention_ms;
	engine->delay_next([&] {
		CHECK(store->write({{state::put(key, to_payload({.until_ms = longer_ms}))}, "another node"}));
	});
	log->append("", event(topic::token, "t", 2000));
	REQUIRE(log->flush().empty());
	CHECK(stored_until_ms() == longer_ms);
}
