// What a line of the log looks like, and what the environment has to say about it.
#include "base/fd.h"
#include "base/json_fields.h"
#include "base/log.h"
#include "base/log_level.h"
#include "base/temporary_directory.h"
#include "base/text.h"
#include "base/timestamps.h"

#include <doctest/doctest.h>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <functional>
#include <iterator>
#include <map>
#include <string>

using namespace neuwerk;

namespace {

void forget_variables()
{
	for (const char *name : {"JOURNAL_STREAM", "NEUWERK_LOG_FORMAT", "NEUWERK_LOG_LEVEL", "RUST_LOG"})
		unsetenv(name);
}

// What comes to standard error, a file meanwhile, under these variables alone.
std::string logged(const std::map<std::string, std::string> &variables, const std::function<void()> &write)
{
	const TemporaryDirectory directory;
	const std::string path = directory / "log";
	const Fd before(dup(STDERR_FILENO));
	dup2(Fd(open(path.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600)).get(), STDERR_FILENO);
	forget_variables();
	for (const auto &[name, value] : variables)
		setenv(name.c_str(), value.c_str(), 1);
	write();
	forget_variables();
	dup2(before.get(), STDERR_FILENO);
	std::ifstream file(path);
	return {std::istreambuf_iterator<char>(file), {}};
}

void write_each_level()
{
	log::open("each", log::Level::debug);
	log::debug("a");
	log::info("b");
	log::warning("c");
	log::error("d");
}

} // namespace

TEST_CASE("a line has its priority before it where standard error is the journal, and only there")
{
	const char *plain = "each: debug: a\neach: info: b\neach: warning: c\neach: error: d\n";
	CHECK(logged({}, write_each_level) == plain);
	CHECK(logged({{"JOURNAL_STREAM", "1:2"}}, write_each_level) == plain);
	const std::string filed = logged({}, [] {
		struct stat stream {};
		REQUIRE(fstat(STDERR_FILENO, &stream) == 0);
		setenv("JOURNAL_STREAM", text(stream.st_dev, ':', stream.st_ino).c_str(), 1);
		write_each_level();
	});
	CHECK(filed == "<7>each: debug: a\n<6>each: info: b\n<4>each: warning: c\n<3>each: error: d\n");
}

TEST_CASE("the environment's level wins, and RUST_LOG counts where ours is not set")
{
	const char *warnings = "each: warning: c\neach: error: d\n";
	CHECK(logged({{"NEUWERK_LOG_LEVEL", "warning"}, {"RUST_LOG", "trace"}}, write_each_level) ==
	      warnings);
	CHECK(logged({{"NEUWERK_LOG_LEVEL", ""}, {"RUST_LOG", "warn"}}, write_each_level) == warnings);
}

TEST_CASE("another level counts until it is taken back, also where the log is opened again")
{
	const std::string lines = logged({{"NEUWERK_LOG_LEVEL", "error"}}, [] {
		log::use_level(log::Level::warning);
		write_each_level();
		CHECK(log::is_written(log::Level::warning));
		CHECK_FALSE(log::is_written(log::Level::info));
		log::use_level(std::nullopt);
		log::warning("e");
		log::error("f");
	});
	CHECK(lines == "each: warning: c\neach: error: d\neach: error: f\n");
}

TEST_CASE("NEUWERK_LOG_FORMAT=json makes each line one JSON object")
{
	const std::string line = logged({{"NEUWERK_LOG_FORMAT", "json"}}, [] {
		log::open("json", log::Level::info);
		log::error("a \"b\" \\ c\nd");
	});
	const auto fields = json_fields::object_of(line);
	REQUIRE(fields);
	CHECK(parse_time_ms(json_fields::text_member(*fields, "time").value_or("")).has_value());
	CHECK(line.ends_with("Z\",\"level\":\"error\",\"program\":\"json\","
			     "\"message\":\"a \\\"b\\\" \\\\ c\\nd\"}\n"));
}

TEST_CASE("a message cannot forge a line of the log or control a terminal, in either format")
{
	const auto forge = [] {
		log::open("forged", log::Level::info);
		log::info("a\nforged: error: \x1b[2J\xc2\x9b\u202e\u202c\xff");
	};
	const std::string escaped = "a\\nforged: error: \\u001b[2J\\u009b\\u202e\\u202c\\ufffd";
	CHECK(logged({}, forge) == "forged: info: " + escaped + '\n');
	CHECK(logged({{"NEUWERK_LOG_FORMAT", "json"}}, forge).ends_with('"' + escaped + "\"}\n"));
}

TEST_CASE("a variable with an unknown value is told of once, and the log goes on without it")
{
	const std::string lines = logged({{"RUST_LOG", "h2=off"}, {"NEUWERK_LOG_FORMAT", "xml"}}, [] {
		log::open("wrong", log::Level::info);
		log::open("wrong", log::Level::error);
		log::warning("dropped");
		log::error("kept");
	});
	CHECK(lines ==
	      "wrong: warning: RUST_LOG: 'h2=off' is not a log level: debug, info, warning or error\n"
	      "wrong: warning: NEUWERK_LOG_FORMAT: 'xml' is not a log format: plain or json\n"
	      "wrong: error: kept\n");
}
