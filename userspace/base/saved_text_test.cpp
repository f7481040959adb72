// Tests the encodings that Windows, spreadsheets and editors write, and the errors for invalid text.
#include "base/saved_text.h"

#include <doctest/doctest.h>

#include <string>

using namespace neuwerk;
using namespace std::string_literals;

namespace {

std::string read(const std::string &bytes)
{
	std::string converted;
	const auto text = utf8_of(bytes, converted);
	return text ? std::string(*text) : text.error().what;
}

// ASCII, a letter of two bytes and one outside the first plane.
const std::string sample = "a: \u00fc\U0001f600\n";
const std::u16string sample16 = u"a: \u00fc\U0001f600\n";
const std::u32string sample32 = U"a: \u00fc\U0001f600\n";

template <typename Units>
std::string saved(const Units &units, bool little)
{
	std::string out;
	for (const auto unit : units)
		for (std::size_t i = 0; i < sizeof unit; i++)
			out += static_cast<char>(unit >> 8 * (little ? i : sizeof unit - 1 - i));
	return out;
}

} // namespace

TEST_CASE("every encoding with a byte-order mark is the same text")
{
	CHECK(read(sample) == sample);
	CHECK(read("\xef\xbb\xbf" + sample) == sample);
	CHECK(read("\xff\xfe" + saved(sample16, true)) == sample);
	CHECK(read("\xfe\xff" + saved(sample16, false)) == sample);
	CHECK(read("\xff\xfe\0\0"s + saved(sample32, true)) == sample);
	CHECK(read("\0\0\xfe\xff"s + saved(sample32, false)) == sample);
}

TEST_CASE("a lone carriage return ends a line")
{
	CHECK(read("a: 1\rb: 2\r") == "a: 1\nb: 2\n");
	CHECK(read("a: 1\r\nb: 2\r\n") == "a: 1\r\nb: 2\r\n");
}

TEST_CASE("UTF-16 without a mark is known by its zero bytes")
{
	CHECK(read(saved(sample16, true)) == sample);
	CHECK(read(saved(sample16, false)) == sample);
	CHECK(read("").empty());
	CHECK(read("a") == "a");
}

TEST_CASE("an invalid byte is reported with its position")
{
	CHECK(read("a: 1\nb: \xfc\n") == "line 2, column 4: byte 0xfc is not UTF-8: the file is in a legacy "
					 "code page such as Windows-1252; "
					 "save it as UTF-8");
	CHECK(read("ab\x01") == "line 1, column 3: byte 0x01 is not text: is this the right file?");
	for (const char *bad : {"\xc0\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xe2\x82"})
		CHECK(read(bad).contains("is not UTF-8"));
}

TEST_CASE("an unpaired surrogate becomes the replacement character without a memory error")
{
	CHECK(read("\xff\xfe\x3d\xd8") == "\ufffd");
	CHECK(read("\xff\xfe\x3d\xd8"
		   "a\0"s) == "\ufffda");
}

TEST_CASE("a lookalike space or quote is reported with its line")
{
	const std::string text = "a: 1\nb:\u00a0\u201c2\u201d\nc: 3";
	CHECK(lookalike_in(text, 2) == "line 2 holds a no-break space (U+00A0): type a blank instead");
	CHECK(lookalike_in(text, 1).empty());
	CHECK(lookalike_in(text, 3).empty());
	CHECK(lookalike_in(text, 9).empty());
}

TEST_CASE("a byte that is not text is found at every position of a long line")
{
	std::string converted;
	for (std::size_t at = 2; at < 24; at++)
		for (int byte = 0; byte < 256; byte++) {
			std::string line(24, ' ');
			line[at] = static_cast<char>(byte);
			const bool is_text =
				(byte >= 0x20 && byte < 0x80) || byte == '\t' || byte == '\n' || byte == '\r';
			CHECK(utf8_of(line, converted).has_value() == is_text);
		}
}
