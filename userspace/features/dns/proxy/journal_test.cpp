// Tests that saved grants survive a restart, a reboot and damaged files.
#include "features/dns/proxy/journal.h"

#include "base/temporary_directory.h"
#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

#include <filesystem>

namespace neuwerk::names::test {

namespace {

struct Disks {
	Disks()
	{
		REQUIRE(make_directories(run));
		REQUIRE(make_directories(state));
		REQUIRE(journal.save(world.grants, false));
	}
	Journal::Options options(const char *boot, std::int64_t lead_s)
	{
		return {files, run, state, boot, [lead_s] { return lead_s; }};
	}
	void learn(const char *name)
	{
		world.resolve(name, web, 100);
		REQUIRE(journal.append(world.grants.take_updates()));
	}

	TemporaryDirectory folder;
	std::string run = folder.path() + "/run", state = folder.path() + "/state";
	SystemFiles files;
	World world{{}, 1, false};
	Journal journal{options("boot-1", 5000)};
};

} // namespace

TEST_CASE("after a kill every grant is there, whatever the wall clock says, up to a torn record")
{
	Disks disks;
	disks.learn("a.example");
	disks.learn("b.example");
	const auto loaded = Journal(disks.options("boot-1", 99'999)).load();
	REQUIRE(loaded.size() == 2);
	CHECK(text(loaded[1].group, ' ', loaded[1].name, ' ', loaded[1].ttl_end_s, ' ', loaded[1].until_s) ==
	      "apps b.example 1100 1520");
	CHECK(loaded[1].address == web);
	const std::string log = disks.run + "/grants.log";
	std::filesystem::resize_file(log, std::filesystem::file_size(log) - 1);
	CHECK(disks.journal.load().size() == 1);
}

TEST_CASE("after a reboot the copy on disk counts, by the wall clock")
{
	Disks disks;
	disks.learn("a.example");
	REQUIRE(disks.journal.save(disks.world.grants, true));
	std::filesystem::remove_all(disks.run);
	const auto loaded = Journal(disks.options("boot-2", 6100)).load();
	REQUIRE(loaded.size() == 1);
	CHECK(loaded[0].answered_s == -100);
	CHECK(loaded[0].until_s == 420);
}

TEST_CASE("a failing disk is reported and retried, and a restart loses no grant")
{
	Disks disks;
	disks.learn("a.example");
	std::filesystem::remove_all(disks.state);
	const auto saved = disks.journal.save(disks.world.grants, false);
	REQUIRE_FALSE(saved);
	CHECK(has(saved.error().what, disks.state));
	CHECK(disks.journal.load().size() == 1);
	REQUIRE(make_directories(disks.state));
	disks.world.wait(60s);
	CHECK(disks.journal.save(disks.world.grants, false));
	CHECK(disks.files.read(disks.state + "/grants"));
}

TEST_CASE("a full log names its own limit, and is used again after the next save")
{
	Disks disks;
	const std::vector updates(1000, Grant{"apps", std::string(250, 'a'), web});
	Result<> appended;
	for (int count = 0; appended && count < 1000; count++)
		appended = disks.journal.append(updates);
	REQUIRE_FALSE(appended);
	CHECK(has(appended.error().what, "grants.log has reached its limit of 64 MiB"));
	REQUIRE(disks.journal.save(disks.world.grants, false));
	disks.learn("a.example");
	CHECK(disks.journal.load().size() == 1);
}

} // namespace neuwerk::names::test
