// The log over spdlog; the only file that knows it.
#include "base/log.h"

#include "base/printable.h"
#include "base/log_grpc.h"
#include "base/log_level.h"
#include "base/text.h"

#include <spdlog/fmt/fmt.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdlib>
#include <ctime>
#include <iterator>
#include <memory>
#include <string>

namespace neuwerk::log {

namespace {

struct NamedLevel {
	std::string_view name;
	Level level;
};
// The first of a level is its name.
constexpr std::array named_levels = {
	NamedLevel{"debug", Level::debug},     NamedLevel{"info", Level::info},
	NamedLevel{"warning", Level::warning}, NamedLevel{"error", Level::error},
	NamedLevel{"trace", Level::debug},     NamedLevel{"warn", Level::warning}};

spdlog::level::level_enum library_level(Level level)
{
	switch (level) {
	case Level::debug:
		return spdlog::level::debug;
	case Level::info:
		return spdlog::level::info;
	case Level::warning:
		return spdlog::level::warn;
	case Level::error:
		break;
	}
	return spdlog::level::err;
}

// What the log was opened with, and what counts instead.
std::atomic<spdlog::level::level_enum> opened_level = spdlog::level::info;
std::atomic<std::optional<Level>> level_in_use{std::optional<Level>()};

void set_level(spdlog::logger &logger)
{
	const std::optional<Level> instead = level_in_use;
	logger.set_level(instead ? library_level(*instead) : opened_level.load());
}

using Line = spdlog::details::log_msg;

// A flag for patterns that spdlog has not.
template <void (*add)(const Line &, spdlog::memory_buf_t &)>
class Flag final : public spdlog::custom_flag_formatter {
public:
	void format(const Line &line, const std::tm &, spdlog::memory_buf_t &out) override
	{
		add(line, out);
	}
	[[nodiscard]] std::unique_ptr<spdlog::custom_flag_formatter> clone() const override
	{
		return std::make_unique<Flag>();
	}
};

// "<3>": journald files a line under the priority that stands before it (sd-daemon(3)).
void add_priority(const Line &line, spdlog::memory_buf_t &out)
{
	constexpr std::string_view priorities = "7764322"; // by spdlog's level
	fmt::format_to(std::back_inserter(out), "<{}>", priorities[line.level]);
}

// Messages quote what clients and peers have sent. No message may start a line of its own or control a
// terminal.
template <Escape escape>
void add_message(const Line &line, spdlog::memory_buf_t &out)
{
	const std::string shown = printable({line.payload.data(), line.payload.size()}, escape);
	out.append(shown.data(), shown.data() + shown.size());
}

// Empty: it is not set, or set to nothing.
std::string_view variable(const char *name)
{
	const char *value = std::getenv(name);
	return value ? value : "";
}

// Whether systemd has connected standard error to the journal (systemd.exec(5)).
bool is_journal()
{
	struct stat stream {};
	return fstat(STDERR_FILENO, &stream) == 0 &&
	       variable("JOURNAL_STREAM") == text(stream.st_dev, ':', stream.st_ino);
}

std::unique_ptr<spdlog::formatter> line_format(bool is_json)
{
	auto format = std::make_unique<spdlog::pattern_formatter>(spdlog::pattern_time_type::utc);
	format->add_flag<Flag<add_priority>>('<');
	format->add_flag<Flag<add_message<Escape::controls>>>('*');
	format->add_flag<Flag<add_message<Escape::controls_and_quotes>>>('J');
	format->set_pattern(text(
		is_journal() ? "%<" : "",
		is_json ? R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l","program":"%n","message":"%J"})"
			: "%n: %l: %*"));
	return format;
}

} // namespace

Result<Level> parse_level(std::string_view text)
{
	for (const NamedLevel &known : named_levels)
		if (known.name == text)
			return known.level;
	return fail(ErrorKind::invalid_argument,
		    neuwerk::text("'", text, "' is not a log level: debug, info, warning or error"));
}

std::string_view name(Level level)
{
	for (const NamedLevel &known : named_levels)
		if (known.level == level)
			return known.name;
	return "info";
}

void open(std::string_view program, Level level)
{
	const char *source = variable("NEUWERK_LOG_LEVEL").empty() ? "RUST_LOG" : "NEUWERK_LOG_LEVEL";
	const std::string_view format = variable("NEUWERK_LOG_FORMAT");
	const Result<Level> wanted = variable(source).empty() ? level : parse_level(variable(source));
	auto logger = std::make_shared<spdlog::logger>(std::string(program),
						       std::make_shared<spdlog::sinks::stderr_sink_mt>());
	logger->set_formatter(line_format(format == "json"));
	opened_level = library_level(wanted.value_or(level));
	set_level(*logger);
	logger->flush_on(spdlog::level::debug);
	// neuwerkd opens the log again when it knows its configuration: one warning is enough.
	const bool is_first = spdlog::default_logger_raw()->name() != program;
	spdlog::set_default_logger(std::move(logger));
	adopt_grpc();
	if (is_first && !wanted)
		warning(text(source, ": ", wanted.error().what));
	if (is_first && !format.empty() && format != "json" && format != "plain")
		warning(text("NEUWERK_LOG_FORMAT: '", format, "' is not a log format: plain or json"));
}

void use_level(std::optional<Level> level)
{
	level_in_use = level;
	set_level(*spdlog::default_logger_raw());
}

void use_format(std::string_view format)
{
	spdlog::default_logger_raw()->set_formatter(
		line_format((format.empty() ? variable("NEUWERK_LOG_FORMAT") : format) == "json"));
}

bool is_written(Level level)
{
	return spdlog::default_logger_raw()->should_log(library_level(level));
}

void write(Level level, std::string_view line)
{
	spdlog::default_logger_raw()->log(library_level(level),
					  spdlog::string_view_t(line.data(), line.size()));
}

} // namespace neuwerk::log
