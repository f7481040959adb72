// Writes each optional field of a line as one letter and its value.
#include "policy/sets/lists/feed_lines.h"

#include "base/json_fields.h"
#include "base/text.h"

#include <charconv>

namespace neuwerk::sets {

namespace {

template <typename Number>
Number number_in(std::string_view digits)
{
	Number number = 0;
	std::from_chars(digits.data(), digits.data() + digits.size(), number);
	return number;
}

} // namespace

FeedLine FeedLine::parse(std::string_view line)
{
	FeedLine entry{take_field(line)};
	while (!line.empty()) {
		const std::string_view field = take_field(line);
		if (field.starts_with('p'))
			entry.ports = field.substr(1);
		else if (field.starts_with('e'))
			entry.expires_s = number_in<std::int64_t>(field.substr(1));
		else if (field.starts_with('c'))
			entry.confidence = number_in<std::uint8_t>(field.substr(1));
		entry.is_exception |= field == "x";
		entry.is_alert_only |= field == "a";
	}
	return entry;
}

void FeedLine::append_to(std::string &out) const
{
	out += target;
	if (!ports.empty())
		out.append("\tp").append(ports);
	if (expires_s != INT64_MAX)
		out += text("\te", expires_s);
	if (confidence)
		out += text("\tc", int{*confidence});
	out.append(is_exception ? "\tx" : "").append(is_alert_only ? "\ta" : "").push_back('\n');
}

bool FeedLine::is_network() const
{
	return target.contains('/');
}

bool FeedLine::is_pattern() const
{
	return target.find('*', target.starts_with("*.") ? 1 : 0) != std::string_view::npos;
}

std::string ports_text(std::span<const std::uint16_t> tcp, std::span<const std::uint16_t> udp)
{
	const auto joined = [](std::span<const std::uint16_t> ports) {
		std::string list;
		for (const std::uint16_t port : ports)
			list += text(list.empty() ? "" : ",", port);
		return list;
	};
	return tcp.empty() && udp.empty() ? "" : text(joined(tcp), '/', joined(udp));
}

std::array<std::vector<std::uint16_t>, 2> parse_ports(std::string_view ports)
{
	std::array<std::vector<std::uint16_t>, 2> both;
	for (bool is_udp = false; !ports.empty();) {
		const std::string_view digits = ports.substr(0, ports.find_first_of(",/"));
		if (!digits.empty())
			both.at(is_udp ? 1 : 0).push_back(number_in<std::uint16_t>(digits));
		is_udp |= ports.substr(digits.size()).starts_with('/');
		ports.remove_prefix(std::min(digits.size() + 1, ports.size()));
	}
	return both;
}

FeedHead FeedHead::parse(std::string_view json)
{
	json_fields::Reader fields(json, {});
	return {fields.decimal("version"), fields.number("updated_ms"), fields.text("source"),
		fields.text("severity"),   fields.list("ports"),        fields.text("other_ports"),
		fields.list("parts")};
}

std::string FeedHead::json() const
{
	return json_fields::Writer()
		.set_decimal("version", version)
		.set("updated_ms", updated_ms)
		.set("source", source)
		.set("severity", severity)
		.set("ports", ports)
		.set("other_ports", other_ports)
		.set("parts", stored_parts)
		.json();
}

} // namespace neuwerk::sets
