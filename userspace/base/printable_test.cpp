// Tests which characters printable() escapes, and which it leaves alone.
#include "base/printable.h"
#include "base/syntax_fault.h"

#include <doctest/doctest.h>

using namespace neuwerk;

TEST_CASE("control characters of every range are escaped")
{
	using namespace std::string_view_literals;
	CHECK(printable("a\0b\a\b\x1b[2J\x7f"sv) == R"(a\u0000b\u0007\u0008\u001b[2J\u007f)");
	CHECK(printable("a\r\nb\tc") == R"(a\r\nb\tc)");
	CHECK(printable("\xc2\x80\xc2\x85\xc2\x9b\xc2\x9f") == "\\u0080\\u0085\\u009b\\u009f");
	CHECK(printable("\u061c\u200e\u200f\u2028\u2029\ufeff") ==
	      "\\u061c\\u200e\\u200f\\u2028\\u2029\\ufeff");
	CHECK(printable("\u202egnp.exe\u202c \u2066x\u2069") == "\\u202egnp.exe\\u202c \\u2066x\\u2069");
}

TEST_CASE("ordinary text in any script is unchanged, and so is text that was escaped before")
{
	for (const char *words :
	     {"", "C:\\dir \"x\"", "café\u00a0日本語 שלום 🐧", "a\u200db\u202f", "a\\nb\\u001b"})
		CHECK(printable(words) == words);
}

TEST_CASE("a byte that is not UTF-8 is escaped individually")
{
	CHECK(printable("caf\xe9 é") == "caf\\ufffd é");
	CHECK(printable("\x9b") == "\\ufffd");                       // CSI for a terminal in Latin-1
	CHECK(printable("\xc0\x9b") == "\\ufffd\\ufffd");            // an overlong ESC
	CHECK(printable("\xed\xa0\x80") == "\\ufffd\\ufffd\\ufffd"); // a surrogate
	CHECK(printable("\xe2\x80\n") == "\\ufffd\\ufffd\\n");       // cut off before a line feed
}

TEST_CASE("quotes are escaped, and the layout is kept, on request")
{
	CHECK(printable("\"\\\n", Escape::controls_and_quotes) == R"(\"\\\n)");
	CHECK(printable("a\r\n\tb\rc\x1b", Escape::controls_but_layout) == "a\r\n\tb\\rc\\u001b");
}

TEST_CASE("a quotation in a message is escaped and is not cut within a character")
{
	CHECK(quoted("a\xc2\x9b") == "'a\\u009b'");
	CHECK(quoted(std::string(59, 'a') + "éé") == "'" + std::string(59, 'a') + "…'");
}
