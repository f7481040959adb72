// Detects whether the first line of a stream is an HTTP request.
#pragma once

#include <string>
#include <string_view>

namespace neuwerk {

// The bytes at which a lenient server splits a request line. Python's str.split() takes all of them.
inline constexpr std::string_view http_white_space = " \t\n\v\f\r\x1c\x1d\x1e\x1f\x85\xa0";

[[nodiscard]] bool is_http_token_character(char letter); // RFC 9110 §5.6.2

// Recognises everything that a lenient server may take for an HTTP request line. It keeps no line, so it can
// also watch bytes that are being relayed.
class FirstLine {
public:
	enum class Kind { undecided, http, other };

	Kind add(std::string_view bytes);
	// Whether the undecided bytes begin like a usual request, so that it pays to wait for the rest.
	[[nodiscard]] bool resembles_http() const;

private:
	enum class Part { before, method, gap, rest };
	Kind add_letter(char letter);

	Kind kind_ = Kind::undecided;
	Part part_ = Part::before;
	std::string method_;      // its first letters, in upper case
	std::size_t matched_ = 0; // letters of "HTTP/"
	bool has_path_ = false;
};

} // namespace neuwerk
