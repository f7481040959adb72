// Appends the members of a JSON record.
#include "features/logs/records/json_line.h"

#include "base/address.h"
#include "base/printable.h"
#include "base/text.h"
#include "base/timestamps.h"

namespace neuwerk::logs {

JsonLine::JsonLine(std::string_view kind, Severity severity, std::int64_t time_ms, std::string_view node)
    : record_{.kind = std::string(kind), .time_ms = time_ms, .severity = severity}
{
	constexpr std::size_t usual_bytes = 512;
	record_.body.reserve(usual_bytes);
	// The fraction always has three digits, so that times sort as text.
	std::string time = format_time_s(time_ms / 1000);
	time.insert(time.size() - 1, '.' + text(1000 + time_ms % 1000).substr(1));
	add("time", time);
	add("node", node);
	add("kind", kind);
}

std::string &JsonLine::start_member(std::string_view key)
{
	return record_.body.append(record_.body.empty() ? "{\"" : ",\"").append(key).append("\":");
}

void JsonLine::add(std::string_view key, std::string_view value)
{
	if (value.empty())
		return;
	std::string &out = start_member(key);
	out += '"';
	out += printable(value.substr(0, value_limit_bytes), Escape::controls_and_quotes);
	out += '"';
}

void JsonLine::add(std::string_view key, std::uint64_t value)
{
	start_member(key) += std::to_string(value);
}

void JsonLine::add(std::string_view key, std::span<const Address> addresses)
{
	if (addresses.empty())
		return;
	std::string &out = start_member(key) += '[';
	for (const Address &address : addresses.first(std::min(addresses.size(), list_limit_count)))
		out += text('"', format_address(address), "\",");
	out.back() = ']';
}

void JsonLine::add_flag(std::string_view key)
{
	start_member(key) += "true";
}

Record JsonLine::finish()
{
	record_.body += '}';
	return std::move(record_);
}

} // namespace neuwerk::logs
