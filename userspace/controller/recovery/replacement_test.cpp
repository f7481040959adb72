// Tests that an interrupted replacement leaves all old files or all new files.
#include "controller/recovery/replacement.h"

#include "base/temporary_directory.h"
#include "controller/recovery/dying_files_fixture.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

// Holds a key, a matching directory of records, and a file that has no replacement.
struct Place {
	const TemporaryDirectory directory;
	SystemFiles files;
	const std::string plan = directory / "plan", key = directory / "key", records = directory / "records",
			  members = directory / "members";
	const Replacement replacement{
		.aside = ".before", .replaced = {key, records}, .dropped = {members, directory / "absent/x"}};

	explicit Place(bool has_old = true)
	{
		if (has_old)
			fill(key, records, "old");
		fill(key + ".restoring", records + ".restoring", "new");
		if (has_old)
			REQUIRE(files.write_synced(members, "old"));
	}
	void fill(const std::string &to_key, const std::string &to_records, const std::string &what)
	{
		REQUIRE(files.write_synced(to_key, what));
		REQUIRE(make_directories(to_records));
		REQUIRE(files.write_synced(to_records + "/db", what));
	}
	// "old old old", "new new -"
	std::string state()
	{
		const auto word = [this](const std::string &path) { return files.read(path).value_or("-"); };
		return word(key) + ' ' + word(records + "/db") + ' ' + word(members);
	}
	[[nodiscard]] std::size_t count() const
	{
		return static_cast<std::size_t>(
			std::distance(std::filesystem::directory_iterator(directory.path()), {}));
	}
};

} // namespace

TEST_CASE("the new files are installed, and the old ones are renamed")
{
	Place place;
	REQUIRE(replace_together(place.files, place.plan, place.replacement));
	CHECK(place.state() == "new new -");
	CHECK(place.files.read(place.key + ".before") == "old");
	CHECK(place.files.read(place.records + ".before/db") == "old");
	CHECK(place.files.read(place.members + ".before") == "old");
	CHECK(place.count() == 5); // no plan, no successor
	CHECK(finish_replacement(place.files, place.plan) == false);

	Place empty(false);
	REQUIRE(replace_together(empty.files, empty.plan, empty.replacement));
	CHECK(empty.state() == "new new -");
	CHECK(empty.count() == 2);
}

TEST_CASE("a machine that stops at any step finds everything old, or everything new after its next start")
{
	int old_count = 0, new_count = 0;
	for (int death = 0;; death++) {
		CAPTURE(death);
		Place place;
		DyingFiles dying;
		dying.dead_from = death;
		const bool is_done = replace_together(dying, place.plan, place.replacement).has_value();
		// Crash again at each step of the next start.
		for (int again = 0; again < 20; again++) {
			DyingFiles next;
			next.dead_from = again;
			(void)finish_replacement(next, place.plan);
		}
		REQUIRE(finish_replacement(place.files, place.plan));
		const std::string state = place.state();
		CHECK((state == "old old old" || state == "new new -"));
		(state == "old old old" ? old_count : new_count)++;
		if (is_done) {
			CHECK(state == "new new -");
			break;
		}
	}
	CHECK(old_count > 3);
	CHECK(new_count > 5);
}

TEST_CASE("a step that the filesystem refuses leaves everything as it was")
{
	for (int refused = 0;; refused++) {
		CAPTURE(refused);
		Place place;
		DyingFiles files;
		files.refused_at = refused;
		const auto replaced = replace_together(files, place.plan, place.replacement);
		if (files.changes <= refused) {
			CHECK(replaced);
			CHECK(refused > 10);
			break;
		}
		const auto finished = finish_replacement(place.files, place.plan);
		REQUIRE(finished);
		CHECK(place.state() == (replaced ? "new new -" : "old old old"));
		if (!replaced)
			CHECK(place.files.read(place.records + ".restoring/db") == "new");
	}
}

TEST_CASE("a path that cannot be renamed is detected before the first change")
{
	Place place;
	Replacement mounted = place.replacement;
	mounted.dropped.emplace_back("/proc");
	const auto refused = replace_together(place.files, place.plan, mounted);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.starts_with("/proc is a mount point, which cannot be set aside"));
	REQUIRE(place.files.write_synced(place.members + ".before", "of another time"));
	const auto taken = replace_together(place.files, place.plan, place.replacement);
	REQUIRE_FALSE(taken);
	CHECK(taken.error().kind == ErrorKind::conflict);
	CHECK(place.state() == "old old old");
	CHECK_FALSE(is_there(place.plan));
}

TEST_CASE("an unreadable plan, or one with missing files, is reported and kept")
{
	Place place;
	for (const std::string plan :
	     {"", "{", "{}", R"({"aside":"","replaced":["/absent"],"dropped":[]})"}) {
		CAPTURE(plan);
		REQUIRE(place.files.write_synced(place.plan, plan));
		const auto finished = finish_replacement(place.files, place.plan);
		REQUIRE_FALSE(finished);
		CHECK(finished.error().kind == ErrorKind::corrupt);
		CHECK(place.files.read(place.plan) == plan);
	}
	CHECK(place.state() == "old old old");
}
