// Reads the first line one letter at a time.
#include "base/http/first_line.h"

#include <algorithm>

namespace neuwerk {

namespace {

constexpr std::string_view usual_methods[] = {"GET",     "HEAD",  "POST",  "PUT",     "DELETE",
					      "OPTIONS", "PATCH", "TRACE", "CONNECT", "PRI"};
constexpr std::size_t kept_method_bytes = 8;

char upper_letter(char letter)
{
	return letter >= 'a' && letter <= 'z' ? static_cast<char>(letter - 'a' + 'A') : letter;
}

} // namespace

bool is_http_token_character(char letter)
{
	constexpr std::string_view signs = "!#$%&'*+-.^_`|~";
	const char upper = upper_letter(letter);
	return (upper >= 'A' && upper <= 'Z') || (upper >= '0' && upper <= '9') || signs.contains(upper);
}

FirstLine::Kind FirstLine::add(std::string_view bytes)
{
	for (std::size_t at = 0; at < bytes.size() && kind_ == Kind::undecided; at++)
		kind_ = add_letter(bytes[at]);
	return kind_;
}

FirstLine::Kind FirstLine::add_letter(char letter)
{
	constexpr std::string_view version = "HTTP/";
	const bool is_blank = http_white_space.contains(letter);
	if (part_ == Part::before && is_blank)
		return Kind::undecided;
	if (letter == '\n')
		return Kind::other;
	if (part_ == Part::before || part_ == Part::method) {
		part_ = is_blank ? Part::gap : Part::method;
		if (!is_blank && method_.size() < kept_method_bytes)
			method_ += upper_letter(letter);
		return is_blank || is_http_token_character(letter) ? Kind::undecided : Kind::other;
	}
	if (part_ == Part::gap && !is_blank) {
		part_ = Part::rest;
		has_path_ = letter == '/';
	}
	const char upper = upper_letter(letter);
	matched_ = upper == version[matched_] ? matched_ + 1 : static_cast<std::size_t>(upper == version[0]);
	// HTTP/0.9 has no version: "GET /path", or "GET http://host/path".
	const bool is_versionless = method_ == "GET" && (has_path_ || matched_ == version.size() - 1);
	return matched_ == version.size() || is_versionless ? Kind::http : Kind::undecided;
}

bool FirstLine::resembles_http() const
{
	if (part_ == Part::before)
		return false;
	return has_path_ || std::ranges::any_of(usual_methods, [&](std::string_view usual) {
		       return part_ == Part::method ? usual.starts_with(method_) : usual == method_;
	       });
}

} // namespace neuwerk
