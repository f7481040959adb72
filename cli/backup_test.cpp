// Backups as files that are whole or not there, and what a restoration hands to neuwerkd.
#include "base/error_codes.h"
#include "test_world.h"

#include <doctest/doctest.h>

#include <sys/stat.h>

using namespace neuwerk;
using namespace neuwerk::cli;

TEST_CASE("a backup gets its name when every byte is there, and nobody else may read it")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "b.tar";
	TestWorld ctl;
	const Headers seven{{"x-neuwerk-archive-bytes", "7"}}, eight{{"x-neuwerk-archive-bytes", "8"}};
	CHECK(ctl.answer(200, "archive", eight)({"cluster", "backup", "--output", path}) == 8);
	CHECK(ctl.error.find("7 bytes received, expected 8") != std::string::npos);
	CHECK(std::filesystem::is_empty(directory.path()));

	CHECK(ctl.answer(200, "archive", seven)({"cluster", "backup", "--output", path}) == 0);
	CHECK(line_of(ctl.requests.back()) == "POST /api/v1/cluster/backup");
	CHECK(ctl.out == path + "\n");
	CHECK(ctl.files.read(path) == "archive");
	struct stat found {};
	REQUIRE(stat(path.c_str(), &found) == 0);
	CHECK((found.st_mode & 0777) == 0600);

	CHECK(ctl.answer(200, "archive", seven)({"cluster", "backup", "--local", "--output", "-"}) == 0);
	CHECK(line_of(ctl.requests.back()) == "POST /api/v1/cluster/backup?consistency=local");
	CHECK(ctl.out == "archive");
	CHECK(ctl.answer(409, R"({"error":"no token"})")({"cluster", "backup", "--output", path}) == 5);
	CHECK(ctl.files.read(path) == "archive");
}

TEST_CASE("a backup reports that it replaced a file, and a failed backup keeps that file")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "b.tar";
	const std::vector<std::string> line{"cluster", "backup", "--output", path};
	const Headers three{{"x-neuwerk-archive-bytes", "3"}};
	TestWorld ctl;
	REQUIRE(ctl.answer(200, "old", three)(line) == 0);
	CHECK(ctl.error.empty());

	CHECK(ctl.answer(200, "ne", three)(line) == 8);
	CHECK(ctl.files.read(path) == "old");

	CHECK(ctl.answer(200, "new", three)(line) == 0);
	CHECK(ctl.files.read(path) == "new");
	CHECK(ctl.out == path + "\n");
	CHECK(ctl.error == "neuwerkctl: warning: replaced the existing file " + path + "\n");

	CHECK(ctl.answer(200, "new", three)({"-o", "json", "cluster", "backup", "--output", path}) == 0);
	CHECK(Json::parse(ctl.out).value()["replaced"].truth());
	CHECK(ctl.error.empty());
	CHECK(std::distance(std::filesystem::directory_iterator(directory.path()), {}) == 1);
}

TEST_CASE("a backup that fails does not disturb a running backup to the same path")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "b.tar";
	const std::vector<std::string> line{"cluster", "backup", "--output", path};
	TestWorld first, second;
	first.world.connect = [&](const TransportOptions &) {
		struct Interrupted final : Transport {
			std::function<void()> meanwhile;
			Result<Response> exchange(const Request &) override
			{
				return fail(ErrorKind::internal, "a backup is streamed");
			}
			Result<Response> stream(const Request &, const std::function<void()> &opened,
						const std::function<bool(std::string_view)> &take) override
			{
				opened();
				take("arch");
				meanwhile();
				take("ive");
				return Response{200, {{"x-neuwerk-archive-bytes", "7"}}, ""};
			}
		};
		auto transport = std::make_unique<Interrupted>();
		transport->meanwhile = [&] {
			CHECK(second.answer(409, R"({"error":"no token"})")(line) == 5);
		};
		return transport;
	};
	CHECK(first(line) == 0);
	CHECK(first.files.read(path) == "archive");
}

TEST_CASE("a restoration is neuwerkd's, from a file or from its own records")
{
	TestWorld ctl;
	CHECK(ctl({"cluster", "restore", "--set-aside", "b.tar", "--config", "c.yaml"}) == 0);
	CHECK(ctl.neuwerkd_words ==
	      std::vector<std::string>{"restore", "--set-aside", "b.tar", "--config", "c.yaml"});
	CHECK(ctl({"cluster", "restore", "--from-state", "--check"}) == 0);
	CHECK(ctl.neuwerkd_words == std::vector<std::string>{"restore", "--from-state", "--check"});
	CHECK(ctl({"cluster", "restore"}) == exit_usage);
	CHECK(ctl({"cluster", "restore", "--from-state", "b.tar"}) == exit_usage);
}
