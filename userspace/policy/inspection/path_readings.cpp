// Lists the readings of an ambiguous path. Servers and their front ends normalise in any order.
#include "policy/inspection/matchers.h"

#include <algorithm>
#include <cctype>

namespace neuwerk::inspection {

namespace {

constexpr std::size_t spelling_limit_count = 128, spellings_limit_bytes = 256 << 10;

std::string with_forward_slashes(std::string_view path)
{
	std::string out(path);
	std::ranges::replace(out, '\\', '/');
	return out;
}

std::string with_merged_slashes(std::string_view path)
{
	std::string out;
	std::ranges::unique_copy(path, std::back_inserter(out),
				 [](char a, char b) { return a == '/' && b == '/'; });
	return out;
}

// A URL parser takes //name/path for a host and a path.
std::string without_authority(std::string_view path)
{
	const std::size_t begin = path.starts_with("//") ? path.find('/', 2) : 0;
	return begin == std::string_view::npos ? "/" : std::string(path.substr(begin));
}

// RFC 3986 §6.2.2.2 decodes the dots, but not the slashes.
std::string with_decoded_dots(std::string_view path)
{
	std::string out;
	while (!path.empty()) {
		const bool is_dot = path.starts_with("%2e") || path.starts_with("%2E");
		out += is_dot ? '.' : path.front();
		path.remove_prefix(is_dot ? 3 : 1);
	}
	return out;
}

// RFC 3986 §5.2.4
std::string without_dot_segments(std::string_view path)
{
	std::string out;
	while (!path.empty()) {
		const std::string_view segment = path.substr(0, path.find('/', 1));
		path.remove_prefix(segment.size());
		if (segment == "/.." && !out.empty())
			out.erase(out.rfind('/'));
		if (segment != "/." && segment != "/..")
			out += segment;
		else if (path.empty())
			out += '/';
	}
	return out;
}

// Go's path.Clean and Python's normpath leave no slash where they remove a last segment.
std::string cleaned(std::string_view path)
{
	std::string out = without_dot_segments(with_merged_slashes(path));
	if (out.size() > 1 && out.ends_with('/') && (!path.ends_with('/') || path.ends_with("//")))
		out.pop_back();
	return out;
}

bool has_unknown_readings(std::string_view path)
{
	for (std::size_t at = 0; (at = path.find('%', at)) != std::string_view::npos; at++)
		if (at + 2 < path.size() && (path[at + 1] == 'u' || path[at + 1] == 'U') &&
		    std::isxdigit(static_cast<unsigned char>(path[at + 2])) != 0)
			return true;
	return std::ranges::any_of(path, [](unsigned char letter) { return letter < ' ' || letter == 0x7f; });
}

} // namespace

std::string without_parameters(std::string_view path)
{
	std::string out;
	for (std::size_t at = 0; (at = path.find(';')) != std::string_view::npos;) {
		out += path.substr(0, at);
		path.remove_prefix(std::min(path.find('/', at), path.size()));
	}
	return out.append(path);
}

std::vector<std::string> path_readings(std::string_view target)
{
	if (!target.starts_with('/') || target.contains('#'))
		return {};
	std::vector<std::string> spellings{std::string(target.substr(0, target.find('?')))}, readings;
	const auto add = [](std::vector<std::string> &all, std::string path) {
		if (std::ranges::find(all, path) == all.end())
			all.push_back(std::move(path));
	};
	for (std::size_t i = 0; i < spellings.size(); i++) {
		if (spellings.size() > spelling_limit_count ||
		    spellings.size() * spellings.front().size() > spellings_limit_bytes ||
		    has_unknown_readings(spellings[i]))
			return {};
		for (const auto normalise :
		     {percent_decoded, with_decoded_dots, with_forward_slashes, with_merged_slashes,
		      without_parameters, without_dot_segments, without_authority, cleaned})
			add(spellings, normalise(spellings[i]));
		add(readings, percent_decoded(spellings[i]));
	}
	return readings;
}

} // namespace neuwerk::inspection
