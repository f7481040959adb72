// Builds a log record that is a flat JSON object on one line.
#pragma once

#include "base/ip.h"
#include "features/logs/outputs/writer.h"

namespace neuwerk::logs {

// Clients choose some values, so each is cut to a limit and becomes valid UTF-8 without control characters.
class JsonLine {
public:
	static constexpr std::size_t value_limit_bytes = 256;
	static constexpr std::size_t list_limit_count = 16;

	JsonLine(std::string_view kind, Severity severity, std::int64_t time_ms, std::string_view node);

	void add(std::string_view key, std::string_view value); // omits an empty value
	void add(std::string_view key, std::uint64_t value);
	void add(std::string_view key, std::span<const Address> addresses); // omits an empty list
	void add_flag(std::string_view key);
	[[nodiscard]] Record finish();

private:
	std::string &start_member(std::string_view key);

	Record record_;
};

} // namespace neuwerk::logs
