// Scans JSON without building values. For invalid JSON the results are meaningless, but stay within the text.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace neuwerk {

inline constexpr std::string_view byte_order_mark = "\xef\xbb\xbf"; // UTF-8; Windows editors write it

class JsonScan {
public:
	explicit JsonScan(std::string_view text)
	    : text_(text), at_(text.starts_with(byte_order_mark) ? byte_order_mark.size() : 0)
	{
	}

	// Consumes and returns the next character that is not white space, or NUL at the end.
	char next();
	// Returns the raw text of the next value.
	std::string_view value();
	// Returns the number of consumed bytes.
	[[nodiscard]] std::size_t position() const
	{
		return at_;
	}

private:
	void skip_text();
	void skip_nested();

	std::string_view text_;
	std::size_t at_;
};

// Removes the white space between tokens, and changes nothing else.
[[nodiscard]] std::string without_spaces(std::string_view value);

} // namespace neuwerk
