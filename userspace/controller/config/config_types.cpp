// Parses and describes the types of values that several keys share.
#include "controller/config/section.h"

#include "base/text.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr std::pair<std::string_view, Duration> interval_units[] = {
	{"d", 24h}, {"h", 1h}, {"m", 1min}, {"s", 1s}, {"ms", 1ms}};

// "500ms", "1m30s", "0".
std::optional<Duration> parse_interval(std::string_view written, Duration max)
{
	constexpr const char *digits = "0123456789";
	const auto take = [&](std::size_t count) {
		const std::string_view part = written.substr(0, count);
		written.remove_prefix(part.size());
		return part;
	};
	Duration sum{};
	if (written == "0")
		return sum;
	do {
		const auto count = parse_number(take(written.find_first_not_of(digits)), UINT32_MAX);
		const auto *unit = std::ranges::find(interval_units, take(written.find_first_of(digits)),
						     [](const auto &each) { return each.first; });
		if (!count || unit == std::end(interval_units) ||
		    std::cmp_greater(*count, (max - sum) / unit->second))
			return std::nullopt;
		sum += static_cast<Duration::rep>(*count) * unit->second;
	} while (!written.empty());
	return sum;
}

// "a, b or c"
std::string listed(const std::vector<std::string> &names, const char *quote, const char *last = " or ")
{
	std::string out;
	for (const std::string &name : names)
		out += text(out.empty() ? "" : &name == &names.back() ? last : ", ", quote, name, quote);
	return out;
}

template <typename Number>
KeyValue bound_number(Number &out, std::uint32_t min, std::uint32_t max)
{
	const auto parse = [&out, min, max](const std::string &written) -> Result<> {
		const auto value = parse_number(written, max);
		if (!value || *value < min)
			return refuse(text('\'', written, "' is not a number from ", min, " to ", max));
		out = static_cast<Number>(*value);
		return {};
	};
	return setting::number(min, max).shows(out < min ? "null" : text(out)).parsed_by(parse);
}

} // namespace

std::string format_interval(Duration interval)
{
	for (const auto &[name, unit] : interval_units)
		if (interval >= unit && interval % unit == 0s)
			return text(interval / unit, name);
	return "0";
}

Result<std::string> parse_path(const std::string &written)
{
	if (written.size() < 2 || written.front() != '/' || written.back() == '/')
		return refuse(text('\'', written, "' is not an absolute path"));
	return written;
}

namespace setting {

// The reader takes every scalar as text, so a name may look like a number.
KeyValue string(std::string words)
{
	return {std::move(words), R"({"type": ["string", "number"]})"};
}

KeyValue mapping(std::string words)
{
	return {std::move(words), R"({"type": "object"})"};
}

KeyValue entries(std::size_t limit)
{
	return mapping("entries").list(limit);
}

KeyValue entries(std::size_t limit, const ConfigReader::ReadSection &read)
{
	return entries(limit).read_by([=](ConfigReader &in, auto name) { in.sections(name, limit, read); });
}

KeyValue anything()
{
	return KeyValue{"any", "{}"}.read_by(&ConfigReader::pass_over);
}

KeyValue flag()
{
	return {"`true` or `false`", R"({"type": "boolean"})"};
}

KeyValue flag(const std::function<void(bool)> &set)
{
	return flag().parsed_by([set](const std::string &written) -> Result<> {
		if (written != "true" && written != "false")
			return refuse(text('\'', written, "' is not true or false"));
		set(written == "true");
		return {};
	});
}

KeyValue flag(bool &out)
{
	return flag([&out](bool is_on) { out = is_on; }).shows(yaml_boolean(out));
}

KeyValue number(std::uint32_t min, std::uint32_t max)
{
	return {text(min, " to ", max),
		text(R"({"type": "integer", "minimum": )", min, R"(, "maximum": )", max, '}')};
}

KeyValue number(std::uint32_t &out, std::uint32_t min, std::uint32_t max)
{
	return bound_number(out, min, max);
}

KeyValue port(std::uint16_t &out)
{
	return bound_number(out, 1, UINT16_MAX);
}

KeyValue interval(Duration &out, Duration min, Duration max)
{
	const std::string range = text("duration from ", format_interval(min), " to ", format_interval(max));
	const auto parse = [=](const std::string &written) -> Result<Duration> {
		if (const auto read = parse_interval(written, max); read && *read >= min)
			return *read;
		return refuse(text('\'', written, "' is not a ", range, ", such as 10s"));
	};
	return parsed(out, range, parse).shows(format_interval(out));
}

KeyValue string(std::string &out, std::string words)
{
	const auto parse = [](const std::string &written) {
		return written.empty() ? refuse("must not be empty") : Result<std::string>(written);
	};
	return parsed(out, std::move(words), parse).shows(yaml_or_null(out));
}

KeyValue path(std::string &out)
{
	return parsed(out, "absolute path", parse_path).shows(yaml_or_null(out));
}

KeyValue choice(const std::vector<std::string> &names)
{
	return {listed(names, "`"), text(R"({"enum": [)", listed(names, "\"", ", "), "]}")};
}

KeyValue choice(const std::vector<std::string> &names, const std::function<void(std::size_t)> &choose)
{
	return choice(names).parsed_by([=](const std::string &written) -> Result<> {
		const auto found = std::ranges::find(names, written);
		if (found == names.end())
			return refuse(text('\'', written, "' is not ", listed(names, "")));
		choose(static_cast<std::size_t>(found - names.begin()));
		return {};
	});
}

} // namespace setting

} // namespace neuwerk::daemon
