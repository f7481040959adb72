// Decodes the path of a request, and refuses the spellings that servers normalise in different ways.
#include "policy/inspection/matchers.h"

#include <algorithm>
#include <charconv>

namespace neuwerk::inspection {

namespace {

constexpr int decoding_limit_count = 4; // layers of percent-encoding that are searched for a hidden segment

std::optional<char> escape_at(std::string_view text, std::size_t at)
{
	unsigned char value = 0;
	if (text[at] != '%' || at + 2 >= text.size())
		return std::nullopt;
	const char *end = text.data() + at + 3;
	if (std::from_chars(end - 2, end, value, 16).ptr != end)
		return std::nullopt;
	return static_cast<char>(value);
}

// Tomcat and Jetty ignore what follows a semicolon, so they read `..;x` as a dot segment.
bool has_dot_segment(std::string_view path)
{
	while (!path.empty()) {
		const std::size_t end = std::min(path.find_first_of("/\\"), path.size());
		const std::string_view whole = path.substr(0, end),
				       segment = whole.substr(0, whole.find(';'));
		if (segment == "." || segment == "..")
			return true;
		path.remove_prefix(std::min(end + 1, path.size()));
	}
	return false;
}

// apt sends /repo/./Packages for a flat repository.
std::string without_single_dots(std::string_view raw)
{
	std::string out;
	for (std::size_t at = 0; (at = raw.find("/./")) != std::string_view::npos; raw.remove_prefix(at + 2))
		out += raw.substr(0, at);
	return out.append(raw.substr(0, raw.size() - (raw.ends_with("/.") ? 1 : 0)));
}

bool is_forbidden(unsigned char letter)
{
	return letter < ' ' || letter == 0x7f || letter == '\\';
}

} // namespace

std::string percent_decoded(std::string_view text)
{
	std::string out;
	out.reserve(text.size());
	for (std::size_t at = 0; at < text.size(); at++) {
		const std::optional<char> escaped = escape_at(text, at);
		out += escaped.value_or(text[at]);
		at += escaped ? 2 : 0;
	}
	return out;
}

std::optional<std::string> decoded_path(std::string_view target)
{
	const std::string_view raw = target.substr(0, target.find('?'));
	if (raw == "*")
		return "*";
	if (!raw.starts_with('/') || target.contains('#'))
		return std::nullopt;
	for (std::size_t at = 0; (at = raw.find('%', at)) != std::string_view::npos; at++)
		if (!escape_at(raw, at))
			return std::nullopt;
	const bool has_dot = raw.contains("/.");
	std::string path = has_dot ? percent_decoded(without_single_dots(raw)) : percent_decoded(raw);
	if (std::ranges::any_of(path, is_forbidden) || path.contains("//") || has_dot_segment(path))
		return std::nullopt;
	if (!path.contains('%'))
		return path;
	std::string layer = path;
	for (int i = 0; i < decoding_limit_count; i++)
		layer = percent_decoded(layer);
	return has_dot_segment(layer) ? std::nullopt : std::optional(std::move(path));
}

} // namespace neuwerk::inspection
