// Splits the text of a list into lines and words.
#pragma once

#include "base/spelling.h"

#include <algorithm>
#include <cstdint>
#include <vector>

namespace neuwerk::feeds {

// Removes the next line from `rest`, and returns it without its line feed.
[[nodiscard]] inline std::string_view take_line(std::string_view &rest)
{
	const std::string_view line = rest.substr(0, rest.find('\n'));
	rest.remove_prefix(std::min(line.size() + 1, rest.size()));
	return line;
}

// Removes the characters in `padding` from both ends.
[[nodiscard]] inline std::string_view without(std::string_view item, std::string_view padding)
{
	item.remove_prefix(std::min(item.find_first_not_of(padding), item.size()));
	return item.substr(0, item.find_last_not_of(padding) + 1);
}

// Calls `read` for each line that is not blank, and counts all lines in `number`.
void for_each_line(std::string_view rest, std::uint32_t &number, const auto &read)
{
	for (number = 1; !rest.empty(); number++)
		if (const std::string_view line = take_line(rest); !is_blank(line))
			read(line);
}

[[nodiscard]] inline std::vector<std::string_view> words_of(std::string_view line,
							    std::string_view separators = blanks)
{
	std::vector<std::string_view> words;
	for (std::size_t at = line.find_first_not_of(separators); at != std::string_view::npos;) {
		const std::size_t end = line.find_first_of(separators, at);
		words.push_back(line.substr(at, end - at));
		at = line.find_first_not_of(separators, end);
	}
	return words;
}

} // namespace neuwerk::feeds
