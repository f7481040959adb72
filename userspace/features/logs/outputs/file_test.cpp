// Tests that a log file has only whole lines, whatever happens to it.
#include "base/files.h"
#include "base/temporary_directory.h"
#include "features/logs/outputs/writer.h"

#include <doctest/doctest.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::logs;

namespace {

struct LogFile {
	TemporaryDirectory directory;
	std::string path = directory / "log";
	std::unique_ptr<Writer> writer = file_writer({.path = path, .rotate_mib = 1, .keep_count = 2});

	[[nodiscard]] std::size_t write(const std::string &body, std::size_t count = 1) const
	{
		return writer->write(std::vector(count, Record{body}), {}).value_or(0);
	}
	[[nodiscard]] std::string content(const char *suffix = "") const
	{
		return SystemFiles().read(path + suffix).value_or("absent");
	}
};

} // namespace

TEST_CASE_FIXTURE(LogFile, "rotation happens between lines and keeps the configured number of files")
{
	for (const char letter : {'a', 'b', 'c', 'd'})
		CHECK(write(std::string(400'000, letter), 3) == 2);
	CHECK(content(".1").size() == 800'002);
	CHECK(std::string{content()[0], content(".1")[0], content(".2")[0]} == "dcb");
	CHECK(content(".3").substr(0, 6) == "absent");
}

TEST_CASE_FIXTURE(LogFile, "logrotate may rename or truncate the file without a signal")
{
	CHECK(write("one") == 1);
	std::filesystem::rename(path, path + ".old");
	CHECK(write("two") == 1);
	CHECK(content(".old") == "one\n");
	std::filesystem::resize_file(path, 0);
	CHECK(write("three") == 1);
	CHECK(content() == "three\n");
}

TEST_CASE_FIXTURE(LogFile, "a short write leaves no partial line")
{
	rlimit before{};
	getrlimit(RLIMIT_FSIZE, &before);
	const rlimit small{10, before.rlim_max};
	setrlimit(RLIMIT_FSIZE, &small);
	const std::size_t first = write("abc", 3), second = write("abc");
	setrlimit(RLIMIT_FSIZE, &before);
	CHECK(first == 2);
	CHECK(second == 0);
	CHECK(content() == "abc\nabc\n");
}

TEST_CASE_FIXTURE(LogFile, "half a line from a power loss does not spoil the next record")
{
	REQUIRE(SystemFiles().write_synced(path, "{\"ti"));
	CHECK(write("{}") == 1);
	CHECK(content() == "{\"ti\n{}\n");
}

TEST_CASE_FIXTURE(LogFile, "a pipe and a symbolic link are refused")
{
	REQUIRE(mkfifo(path.c_str(), 0600) == 0);
	CHECK(write("x") == 0);
	std::filesystem::remove(path);
	std::filesystem::create_symlink(path + ".target", path);
	CHECK(write("x") == 0);
	CHECK(content(".target") == "absent");
}
