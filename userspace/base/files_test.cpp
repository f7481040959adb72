// Checks that small files are written completely, privately and under the right name, whatever existed
// before.
#include "base/files.h"

#include "base/temporary_directory.h"

#include <doctest/doctest.h>

#include <sys/stat.h>

#include <filesystem>

using namespace neuwerk;

namespace {

mode_t mode_of(const std::string &path)
{
	struct stat found {};
	REQUIRE(stat(path.c_str(), &found) == 0);
	return found.st_mode & 07777;
}

// Records the mode of a file at the time of its rename.
class WatchedFiles final : public Files {
public:
	mode_t mode_at_rename = 0;
	std::string steps;

	Result<std::string> read(const std::string &path) override
	{
		return files_.read(path);
	}
	Result<> write_synced(const std::string &path, std::string_view content) override
	{
		steps += "write ";
		return files_.write_synced(path, content);
	}
	Result<> rename(const std::string &from, const std::string &to) override
	{
		steps += "rename ";
		mode_at_rename = mode_of(from);
		return files_.rename(from, to);
	}
	Result<> remove(const std::string &path) override
	{
		return files_.remove(path);
	}
	Result<> sync_directory(const std::string &path) override
	{
		steps += "sync ";
		return files_.sync_directory(path);
	}

private:
	SystemFiles files_;
};

} // namespace

TEST_CASE("a file has its mode when it gets its name, whatever a crash left beside it")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "file";
	for (const mode_t mode : {0600, 0644, 0640}) {
		CAPTURE(mode);
		SystemFiles system;
		REQUIRE(system.write_synced(path + ".new", "half of it, which is longer than the whole"));
		REQUIRE(set_mode(path + ".new", 0666));
		WatchedFiles files;
		REQUIRE(write_whole(files, path, "whole", mode));
		CHECK(files.mode_at_rename == mode);
		CHECK(mode_of(path) == mode);
		CHECK(system.read(path) == "whole");
		CHECK(files.steps == "write rename sync ");
		CHECK_FALSE(std::filesystem::exists(path + ".new"));
	}
	WatchedFiles files;
	REQUIRE(write_whole(files, path, "secret"));
	CHECK(mode_of(path) == 0600);
}

TEST_CASE("a temporary file from a crash is distinguished from a user's file")
{
	CHECK(holds_nothing(""));
	CHECK(holds_nothing("\n"));
	CHECK(holds_nothing(std::string(37, '\0')));
	CHECK_FALSE(holds_nothing("0"));
	CHECK_FALSE(holds_nothing(std::string("\0x", 2)));
}
