// Converts text files to UTF-8, and reports invalid bytes and lookalike characters.
#include "base/saved_text.h"

#include "base/text.h"
#include "base/utf8.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <utility>

namespace neuwerk {

namespace {

constexpr std::string_view utf8_mark = "\xef\xbb\xbf";
constexpr std::uint32_t rune_max = 0x10ffff;
constexpr std::uint32_t replacement = 0xfffd; // for an unpaired surrogate

bool is_surrogate(std::uint32_t rune)
{
	return rune >= 0xd800 && rune < 0xe000;
}

void append_utf8(std::string &out, std::uint32_t rune)
{
	if (rune > rune_max || is_surrogate(rune))
		rune = replacement;
	if (rune < 0x80) {
		out += static_cast<char>(rune);
		return;
	}
	const int more = rune < 0x800 ? 1 : rune < 0x10000 ? 2 : 3;
	constexpr std::uint32_t leads[] = {0, 0xc0, 0xe0, 0xf0};
	out += static_cast<char>(leads[more] | rune >> (6 * more));
	for (int i = more - 1; i >= 0; i--)
		out += static_cast<char>(0x80 | (rune >> (6 * i) & 0x3f));
}

// The size and the byte order of a code unit.
struct Units {
	std::size_t bytes = 1;
	bool little = false;
	std::size_t mark_bytes = 0;
};

// Uses the byte-order mark, or else the zero bytes around the first character, which is ASCII in all our
// files.
Units units_of(std::string_view bytes)
{
	using namespace std::string_view_literals;
	constexpr std::pair<std::string_view, Units> marks[] = {
		{"\xff\xfe\0\0"sv, {4, true, 4}}, {"\0\0\xfe\xff"sv, {4, false, 4}},
		{"\xff\xfe"sv, {2, true, 2}},     {"\xfe\xff"sv, {2, false, 2}},
		{utf8_mark, {1, false, 3}},
	};
	for (const auto &[mark, units] : marks)
		if (bytes.starts_with(mark))
			return units;
	if (bytes.size() < 2 || (bytes[0] != 0) == (bytes[1] != 0))
		return {};
	return {2, bytes[1] == 0, 0};
}

std::string from_units(std::string_view bytes, Units units)
{
	const auto unit_at = [&](std::size_t at) {
		std::uint32_t value = 0;
		for (std::size_t i = 0; i < units.bytes; i++) {
			const std::size_t place = units.little ? units.bytes - 1 - i : i;
			value = value << 8 | static_cast<unsigned char>(bytes[at + place]);
		}
		return value;
	};
	std::string out;
	out.reserve(bytes.size() / units.bytes);
	for (std::size_t at = units.mark_bytes; at + units.bytes <= bytes.size(); at += units.bytes) {
		std::uint32_t rune = unit_at(at);
		const bool has_next = at + 2 * units.bytes <= bytes.size();
		if (units.bytes == 2 && rune >= 0xd800 && rune < 0xdc00 && has_next) {
			const std::uint32_t low = unit_at(at + 2);
			if (low >= 0xdc00 && low < 0xe000) {
				rune = 0x10000 + ((rune - 0xd800) << 10 | (low - 0xdc00));
				at += 2;
			}
		}
		append_utf8(out, rune);
	}
	return out;
}

bool is_text(unsigned char ascii)
{
	return ascii >= 0x20 || ascii == '\t' || ascii == '\n' || ascii == '\r';
}

// Whether the text starts with eight bytes from 0x20 to 0x7f. A smaller byte borrows and sets its top bit.
bool starts_with_plain_word(std::string_view text)
{
	std::uint64_t word = 0;
	if (text.size() >= sizeof word)
		std::memcpy(&word, text.data(), sizeof word);
	return ((word | (word - 0x2020'2020'2020'2020)) & 0x8080'8080'8080'8080) == 0;
}

// Offset of the first byte that is no text, or npos.
std::size_t first_non_text(std::string_view text)
{
	for (std::size_t i = 0; i < text.size();) {
		if (starts_with_plain_word(text.substr(i))) {
			i += sizeof(std::uint64_t);
			continue;
		}
		const auto lead = static_cast<unsigned char>(text[i]);
		const std::size_t bytes = lead >= 0x80    ? first_character(text.substr(i)).bytes
					  : is_text(lead) ? 1
							  : 0;
		if (bytes == 0)
			return i;
		i += bytes;
	}
	return std::string_view::npos;
}

std::string fault_of(std::string_view text, std::size_t offset)
{
	char byte[8];
	std::snprintf(byte, sizeof byte, "0x%02x", static_cast<unsigned char>(text[offset]));
	return neuwerk::text(place_of(text, offset), ": byte ", std::string_view(byte),
			     static_cast<unsigned char>(text[offset]) >= 0x80
				     ? " is not UTF-8: the file is in a legacy code page such as "
				       "Windows-1252; save it as UTF-8"
				     : " is not text: is this the right file?");
}

struct Lookalike {
	std::string_view bytes;
	std::string_view what;
};
constexpr Lookalike lookalikes[] = {
	{"\u00a0", "a no-break space (U+00A0): type a blank instead"},
	{"\u202f", "a narrow no-break space (U+202F): type a blank instead"},
	{"\u2007", "a figure space (U+2007): type a blank instead"},
	{"\u3000", "an ideographic space (U+3000): type a blank instead"},
	{"\u200b", "a zero-width space (U+200B): delete it"},
	{"\ufeff", "a byte-order mark amid the text (U+FEFF): delete it"},
	{"\u201c", "a typographic quote (U+201C): type \" instead"},
	{"\u201d", "a typographic quote (U+201D): type \" instead"},
	{"\u201e", "a typographic quote (U+201E): type \" instead"},
	{"\u2018", "a typographic quote (U+2018): type ' instead"},
	{"\u2019", "a typographic quote (U+2019): type ' instead"},
	{"\u2013", "a dash (U+2013): type - instead"},
	{"\u2014", "a dash (U+2014): type - instead"},
};

std::string_view line_of(std::string_view text, std::size_t line)
{
	for (; line > 1; line--) {
		const std::size_t end = text.find('\n');
		if (end == std::string_view::npos)
			return {};
		text.remove_prefix(end + 1);
	}
	return text.substr(0, text.find('\n'));
}

} // namespace

Result<std::string_view> utf8_of(std::string_view bytes, std::string &converted)
{
	const Units units = units_of(bytes);
	std::string_view text = bytes.substr(units.mark_bytes);
	if (units.bytes > 1) {
		converted = from_units(bytes, units);
		text = converted;
	}
	if (const std::size_t offset = first_non_text(text); offset != std::string_view::npos)
		return fail(ErrorKind::invalid_argument, fault_of(text, offset));
	// The parsers do not recognise a lone carriage return (classic Mac OS) as a line break.
	if (!text.contains('\r') || text.contains('\n'))
		return text;
	std::string lines(text);
	std::ranges::replace(lines, '\r', '\n');
	converted = std::move(lines);
	return converted;
}

bool looks_like_json(std::string_view bytes)
{
	using namespace std::string_view_literals;
	constexpr std::string_view blanks_and_marks = " \t\r\n\v\f\0\xef\xbb\xbf\xfe\xff"sv;
	const std::size_t first = bytes.find_first_not_of(blanks_and_marks);
	return first != std::string_view::npos && (bytes[first] == '{' || bytes[first] == '/');
}

std::string place_of(std::string_view text, std::size_t offset)
{
	const std::string_view before = text.substr(0, offset);
	const std::size_t line_start = before.rfind('\n') + 1; // npos + 1 is 0
	const auto line = 1 + std::count(before.begin(), before.end(), '\n');
	return neuwerk::text("line ", line, ", column ", before.size() - line_start + 1);
}

std::string lookalike_in(std::string_view text, std::size_t line)
{
	const std::string_view words = line_of(text, line);
	std::size_t first = std::string_view::npos;
	std::string_view what;
	for (const Lookalike &each : lookalikes)
		if (const std::size_t at = words.find(each.bytes); at < first) {
			first = at;
			what = each.what;
		}
	return what.empty() ? std::string() : neuwerk::text("line ", line, " holds ", what);
}

} // namespace neuwerk
