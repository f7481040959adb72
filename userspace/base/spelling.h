// Trims white space and converts ASCII case.
#pragma once

#include <concepts>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk {

inline constexpr std::string_view blanks = " \t\r\n\f\v";

// Without leading and trailing blanks. The view lives as long as `written`.
[[nodiscard]] constexpr std::string_view trimmed(std::string_view written)
{
	const std::size_t first = written.find_first_not_of(blanks);
	if (first == std::string_view::npos)
		return {};
	return written.substr(first, written.find_last_not_of(blanks) - first + 1);
}

// nullopt gives an empty view. The constraint keeps a call with a string literal unambiguous.
template <std::same_as<std::optional<std::string>> Optional>
[[nodiscard]] std::string_view trimmed(const Optional &written)
{
	return written ? trimmed(std::string_view(*written)) : std::string_view{};
}
template <std::same_as<std::optional<std::string>> Optional>
std::string_view trimmed(Optional &&) = delete; // the view would outlive its text

[[nodiscard]] constexpr bool is_blank(std::string_view written)
{
	return trimmed(written).empty();
}

// Converts ASCII letters to lower case, and keeps all other bytes.
[[nodiscard]] inline std::string lower(std::string_view written)
{
	std::string out(written);
	for (char &c : out)
		if (c >= 'A' && c <= 'Z')
			c = static_cast<char>(c - 'A' + 'a');
	return out;
}

// The rule for names that are used in file names, roles or URLs.
inline constexpr std::string_view plain_name_rule = "1 to 48 letters, digits, '-' and '_'";
[[nodiscard]] constexpr bool is_plain_name(std::string_view name)
{
	constexpr std::string_view allowed =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
	return !name.empty() && name.size() <= 48 &&
	       name.find_first_not_of(allowed) == std::string_view::npos;
}

} // namespace neuwerk
