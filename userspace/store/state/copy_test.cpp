// Copies of the records as files: their end, damage, and what a node holds whose majority is gone.
#include "store/state/copy.h"

#include "base/temporary_directory.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

using namespace neuwerk;
using namespace neuwerk::state;

namespace {

Options options_of(const std::string &directory)
{
	Options options{.directory = directory};
	options.synced = false;
	options.limits.free_bytes_min = 0;
	return options;
}

std::unique_ptr<Store> must_open(const Options &options)
{
	auto store = Store::open(options);
	REQUIRE_MESSAGE(store, (store ? "" : store.error().what));
	return std::move(*store);
}

std::string value_of(Store &store, std::string_view key)
{
	const auto record = store.get(key);
	REQUIRE(record);
	return *record ? (*record)->value : "none";
}

} // namespace

TEST_CASE("a copy tells its end, and one altered row refuses it")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "copy.db";
	{
		const auto store = must_open(options_of(directory / "store"));
		REQUIRE(store->write({{put("secret", std::string(100, 'a'))}, ""}));
		REQUIRE(store->backup_to(path));
		const auto end = check_copy(path);
		REQUIRE(end);
		CHECK(end->index == store->applied_index());
		CHECK(end->term == store->status().term);
	}
	std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
	const std::string content((std::istreambuf_iterator<char>(file)), {});
	file.clear();
	file.seekp(static_cast<std::streamoff>(content.find("aaaa")));
	file.put('b');
	file.close();
	const auto checked = check_copy(path);
	REQUIRE_FALSE(checked);
	CHECK(checked.error().kind == ErrorKind::corrupt);
}

TEST_CASE("what a node holds becomes a copy that goes on alone, and stays where it was")
{
	const TemporaryDirectory directory;
	const std::string home = directory / "store", copy = directory / "salvaged";
	{
		const auto store = must_open(options_of(home));
		REQUIRE(store->write({{put("key", "value")}, ""}));
		REQUIRE(store->consensus().change_members(
			{{consensus::MemberChange::Kind::add_learner, 99}}));
	}
	const auto end = salvage(home, copy);
	REQUIRE_MESSAGE(end, (end ? "" : end.error().what));
	CHECK(std::filesystem::exists(home + "/raft.db"));
	CHECK_FALSE(std::filesystem::exists(copy + "/raft.db"));
	CHECK(check_copy(copy + "/state.db")->index == end->index);
	const auto store = must_open(options_of(copy));
	CHECK(value_of(*store, "key") == "value");
	CHECK(store->status().configuration.learners.empty());
	CHECK(store->applied_index() > end->index);
	REQUIRE(store->write({{put("after", "yes")}, ""}));
}
