// Decodes UTF-8 strictly and escapes control characters of every range.
#include "base/printable.h"

#include "base/utf8.h"

#include <algorithm>
#include <utility>

namespace neuwerk {

namespace {

// The first and the last code point of each range.
constexpr std::pair<char32_t, char32_t> control_ranges[] = {
	{0x0000, 0x001f}, // C0
	{0x007f, 0x009f}, // DEL and C1
	{0x061c, 0x061c}, // Arabic letter mark
	{0x200e, 0x200f}, // left-to-right and right-to-left marks
	{0x2028, 0x202e}, // line and paragraph separators, embeddings and overrides
	{0x2066, 0x206f}, // isolates and deprecated format characters
	{0xfeff, 0xfeff}, // byte-order mark
};

bool is_control(char32_t code)
{
	return std::ranges::any_of(control_ranges, [&](const auto &range) {
		return code >= range.first && code <= range.second;
	});
}

void append_escaped(char32_t code, std::string &out)
{
	if (code == '\n' || code == '\r' || code == '\t') {
		out += code == '\n' ? "\\n" : code == '\r' ? "\\r" : "\\t";
		return;
	}
	constexpr std::string_view digits = "0123456789abcdef";
	out += "\\u";
	for (int shift = 12; shift >= 0; shift -= 4)
		out += digits[code >> shift & 15];
}

} // namespace

std::string printable(std::string_view text, Escape escape)
{
	constexpr char32_t replacement_character = 0xfffd;
	std::string out;
	out.reserve(text.size());
	while (!text.empty()) {
		const char first = text[0];
		const bool is_layout =
			first == '\n' || first == '\t' || (first == '\r' && text.starts_with("\r\n"));
		if ((first >= ' ' && first <= '~') || (is_layout && escape == Escape::controls_but_layout)) {
			if (escape == Escape::controls_and_quotes && (first == '"' || first == '\\'))
				out += '\\';
			out += first;
			text.remove_prefix(1);
			continue;
		}
		const auto [code, bytes] = first_character(text);
		if (bytes == 0 || is_control(code))
			append_escaped(bytes == 0 ? replacement_character : code, out);
		else
			out += text.substr(0, bytes);
		text.remove_prefix(std::max<std::size_t>(bytes, 1));
	}
	return out;
}

std::string printable_ascii(std::string_view text)
{
	std::string out(text);
	std::ranges::replace_if(
		out, [](char c) { return c < ' ' || c > '~'; }, '?');
	return out;
}

} // namespace neuwerk
