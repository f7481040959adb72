// Tests that a stored setting takes effect on a node.
#include "controller/policy/settings_follower.h"

#include "base/log_level.h"
#include "controller/policy/fake_test_parts.h"
#include "store/records/records.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct Member {
	state::TemporaryStore store;
	std::int64_t now_ms = 1'000;
	SettingsFollower follower{*store};

	Member()
	{
		follow_settings(follower, [this] { return now_ms; });
	}
	~Member()
	{
		log::use_level(std::nullopt);
	}
	void put(std::string_view key, std::string value)
	{
		REQUIRE(store->write({{state::put(std::string(key), std::move(value))}, "test"}));
		follower.look();
	}
};

} // namespace

TEST_CASE("a log level applies from the first poll after its commit until it expires or is deleted")
{
	Member member;
	member.follower.look();
	CHECK_FALSE(log::is_written(log::Level::debug));
	member.put(records::key::log_level, R"({"level":"debug","until_ms":5000})");
	CHECK(log::is_written(log::Level::debug));
	member.now_ms = 5'000;
	member.follower.look();
	CHECK_FALSE(log::is_written(log::Level::debug));

	member.put(records::key::log_level, R"({"level":"warning","until_ms":null})");
	CHECK(log::is_written(log::Level::warning)); // Tests default to the level `error`.
	REQUIRE(member.store->write({{state::erase(std::string(records::key::log_level))}, "test"}));
	member.follower.look();
	CHECK_FALSE(log::is_written(log::Level::warning));
}

TEST_CASE("a log level of a newer release is ignored")
{
	Member member;
	member.put(records::key::log_level, R"({"level":"debug"})");
	CHECK(log::is_written(log::Level::debug));
	member.put(records::key::log_level, R"({"level":"silent"})");
	CHECK_FALSE(log::is_written(log::Level::debug));
}
