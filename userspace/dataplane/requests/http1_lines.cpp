// Splits request lines and header lines, and reads lengths.
#include "dataplane/requests/http1_lines.h"

#include "base/http/first_line.h"

#include <algorithm>
#include <charconv>

namespace neuwerk::dataplane {

namespace {

constexpr std::size_t npos = std::string_view::npos;
constexpr std::uint64_t body_limit_bytes = 1ull << 53; // Servers in JavaScript cannot count further.

std::string_view trimmed(std::string_view text, std::string_view blanks)
{
	text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
	return text.substr(0, text.find_last_not_of(blanks) + 1);
}

std::string_view take_word(std::string_view &rest)
{
	rest = trimmed(rest, http_white_space);
	const std::string_view word = rest.substr(0, rest.find_first_of(http_white_space));
	rest.remove_prefix(word.size());
	return word;
}

// Returns nothing if the target has no scheme.
std::optional<RequestedHost> host_of_target(std::string_view target)
{
	const std::size_t colon = target.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789+-.");
	if (colon == npos || target[colon] != ':')
		return std::nullopt;
	if (!target.substr(colon).starts_with("://"))
		return target.starts_with("http") ? std::optional(RequestedHost::unreadable()) : std::nullopt;
	std::string_view authority = target.substr(colon + 3);
	authority = authority.substr(0, authority.find('/'));
	// Servers disagree on whether these signs end an authority that has a user name.
	const std::size_t end = authority.find_first_of("?#\\"), at = authority.rfind('@');
	if (authority.empty() || (at != npos && end < at))
		return RequestedHost::unreadable();
	return RequestedHost::of(authority.substr(0, end).substr(at + 1));
}

std::optional<std::int64_t> parse_length(std::string_view digits, int base)
{
	std::uint64_t bytes = 0;
	const auto [end, error] = std::from_chars(digits.begin(), digits.end(), bytes, base);
	if (error != std::errc() || end != digits.end() || bytes > body_limit_bytes)
		return std::nullopt;
	return static_cast<std::int64_t>(bytes);
}

} // namespace

bool is_method_without_body(std::string_view method)
{
	constexpr std::string_view methods[] = {"get", "head", "delete", "options", "trace", "connect"};
	return std::ranges::count(methods, method) != 0;
}

RequestLine RequestLine::of(std::string_view line)
{
	const bool has_version = line.find("http/") != npos;
	RequestLine parsed{.is_request = has_version};
	if (!has_version && line.find("get") == npos)
		return parsed;
	std::size_t word_count = 1;
	std::string_view previous = take_word(line);
	for (auto word = take_word(line); !word.empty(); previous = word, word = take_word(line)) {
		word_count++;
		if (!has_version && !previous.ends_with("get")) // HTTP/0.9 has only this method.
			continue;
		parsed.is_request |= word.starts_with('/');
		if (auto host = host_of_target(word))
			add_host(parsed.hosts, std::move(*host));
		else if (previous.ends_with("connect") && word.find('/') == npos)
			add_host(parsed.hosts, RequestedHost::of(word));
	}
	parsed.is_regular = word_count == 3 && (previous == "http/1.1" || previous == "http/1.0");
	return parsed;
}

HeaderLine HeaderLine::of(std::string_view line)
{
	const std::size_t colon = line.find(':');
	const std::string_view name = line.substr(0, colon);
	return {trimmed(name.substr(0, name.find('\0')), http_white_space),
		colon == npos ? std::string_view() : trimmed(line.substr(colon + 1), " \t"),
		colon != npos && colon != 0 && std::ranges::all_of(name, is_http_token_character)};
}

std::optional<std::int64_t> parse_content_length(std::string_view value)
{
	// Some servers read a leading zero as octal.
	return value.size() > 1 && value[0] == '0' ? std::nullopt : parse_length(value, 10);
}

std::optional<std::int64_t> parse_chunk_size(std::string_view line)
{
	// A quoted extension may hide the end of the line from some servers.
	return line.find('"') != npos ? std::nullopt : parse_length(line.substr(0, line.find(';')), 16);
}

} // namespace neuwerk::dataplane
