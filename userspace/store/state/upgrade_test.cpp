// A cluster while it is upgraded: what a newer neuwerkd writes, and what an older one makes of it.
#include "store/consensus/consensus.h"

#include "base/text.h"
#include "store/records/records.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

using namespace neuwerk;
using namespace neuwerk::state;

namespace {

// The log of several stores in this process: each command is committed at once, and applied by all of them.
class SharedLog {
public:
	[[nodiscard]] Options member(Options options = {})
	{
		options.open_engine = [this](const consensus::Options &, consensus::StateMachine &records)
			-> Result<std::unique_ptr<consensus::ConsensusEngine>> {
			if (auto begun = records.bootstrap({.voters = {1, 2}}); !begun)
				return std::unexpected(begun.error());
			members_.push_back(&records);
			return std::make_unique<Engine>(*this, records);
		};
		return options;
	}

private:
	class Engine final : public consensus::ConsensusEngine {
	public:
		Engine(SharedLog &log, consensus::StateMachine &records) : log_(log), records_(records) {}
		~Engine() override
		{
			std::erase(log_.members_, &records_);
		}
		Engine(const Engine &) = delete;
		Engine &operator=(const Engine &) = delete;

		void propose(std::string command, consensus::Done done) override
		{
			done(log_.append(command));
		}
		Result<Index> read_barrier() override
		{
			return records_.applied_index();
		}
		Result<> make_durable() override
		{
			return records_.make_durable();
		}
		consensus::Status status() const override
		{
			return {};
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
		std::optional<std::string> image_path(const std::string &) const override
		{
			return std::nullopt;
		}
		void stop() override {}

	private:
		SharedLog &log_;
		consensus::StateMachine &records_;
	};

	// A member that cannot apply it would end its process: that is the error.
	Result<Index> append(const std::string &command)
	{
		Result<Index> outcome;
		for (consensus::StateMachine *member : members_) {
			const consensus::Entry entry{member->applied_index() + 1, 1, command};
			const auto outcomes = member->apply({&entry, 1});
			if (!outcomes)
				return std::unexpected(outcomes.error());
			outcome = outcomes->front();
		}
		return outcome;
	}

	std::vector<consensus::StateMachine *> members_;
};

// A release to come, to which keys under "new/" mean something that version 1 cannot say.
Options next_release()
{
	return {.known_version = 2, .version_of = [](const Write &write) -> std::uint32_t {
			return std::ranges::any_of(write.operations,
						   [](const Operation &operation) {
							   return operation.key.starts_with("new/");
						   })
				       ? 2
				       : 1;
		}};
}

Result<Index> write(TemporaryStore &store, std::string_view key, std::string value)
{
	return store->write({.operations = {put(std::string(key), std::move(value))}, .actor = "test"});
}

} // namespace

TEST_CASE(
	"an older member applies what a newer one writes; what it would not understand waits for its upgrade")
{
	SharedLog log;
	TemporaryStore newer(log.member(next_release()));
	{
		const TemporaryStore older(log.member());
		REQUIRE(write(newer, records::key::feature_level, "1"));
		REQUIRE(write(newer, "old/key", "value"));
		CHECK(older->get("old/key").value()->value == "value");

		const auto refused = write(newer, "new/key", "value");
		REQUIRE_FALSE(refused);
		CHECK(refused.error().kind == ErrorKind::invalid_argument);
		CHECK(refused.error().what == "write: it needs feature level 2, the cluster is at 1: upgrade "
					      "the remaining members first");
		REQUIRE(write(newer, "old/key", "and it goes on"));
		CHECK(older->get("old/key").value()->value == "and it goes on");
	}
	REQUIRE(write(newer, records::key::feature_level, "2"));
	REQUIRE(write(newer, "new/key", "value"));
	CHECK(newer->get("new/key").value()->value == "value");
}

TEST_CASE("a node that never was in a cluster writes whatever it understands")
{
	SharedLog log;
	TemporaryStore alone(log.member(next_release()));
	CHECK(write(alone, "new/key", "value"));
}

TEST_CASE("what a newer neuwerkd has added to a record stays when an older one edits it")
{
	TemporaryStore store;
	const std::string account = text(records::key::accounts, "4b8e");
	REQUIRE(write(store, account, R"({"name":"ci","quota":{"writes":[5,60]}})"));
	REQUIRE(write(store, account, R"({"name":"build"})"));
	CHECK(store->get(account).value()->value == R"({"name":"build","quota":{"writes":[5,60]}})");

	// Written anew, and nobody's old members are in it.
	REQUIRE(write(store, records::key::policy_state, R"({"revision":1,"ticket":"A-1"})"));
	REQUIRE(write(store, records::key::policy_state, R"({"revision":2})"));
	CHECK(store->get(records::key::policy_state).value()->value == R"({"revision":2})");
}
