// Tests that tokens and text are read the same in every common file form.
#include "client/saved_text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

const std::string token = "eyJhbGciOiJFZERTQSJ9.eyJzdWIiOiJhbGljZSJ9.c2lnbmF0dXJl_-8";

std::string utf16(std::string_view words, bool is_big_endian)
{
	std::string out;
	for (const char c : words)
		out += is_big_endian ? std::string{'\0', c} : std::string{c, '\0'};
	return out;
}

std::string read(const std::string &bytes)
{
	const auto found = token_in(bytes, "token.txt");
	return found ? *found : found.error().what;
}

} // namespace

TEST_CASE("a token is the same token however its file was saved")
{
	const std::string forms[] = {
		token,
		token + "\n",
		token + "\r\n",
		"  " + token + " \t\n\n",
		"\xef\xbb\xbf" + token + "\r\n",
		"\xff\xfe" + utf16(token + "\r\n", false),
		"\xfe\xff" + utf16(token, true),
		utf16(token + "\n", false),
		utf16(token + "\n", true),
		'"' + token + "\"\n",
		"\xe2\x80\x9c" + token + "\xe2\x80\x9d",
		"\xc2\xa0" + token + "\xe2\x80\x8b\n",
		"Bearer " + token,
		"Authorization: Bearer " + token + "\n",
		"export NEUWERK_TOKEN='" + token + "'\n",
		"# alice, until Friday\n" + token + "\n",
		token + "   # alice\n",
		token.substr(0, 30) + "\r\n" + token.substr(30) + "\r\n",
		"{\n  \"token\": \"" + token + "\"\n}\n",
		"token 67e5, role admin, expires 2027-01-01T00:00:00Z; it is shown only once\n" + token +
			"\n",
	};
	for (const std::string &form : forms) {
		CAPTURE(form);
		CHECK(read(form) == token);
	}
	CHECK(read("opaque\n") == "opaque");
}

TEST_CASE("a file without a token is refused with the cause")
{
	CHECK(read("") == "token.txt: empty: there is no token in it");
	CHECK(read("\xef\xbb\xbf\r\n") == "token.txt: empty: there is no token in it");
	CHECK(read("-----BEGIN CERTIFICATE-----\nMII\n") ==
	      "token.txt: this is a PEM certificate or key, not a token: pass certificates with --ca");
	CHECK(read(token + "\n" + token + "\n") == "token.txt: 2 tokens in it: keep one");
	CHECK(read("{\"error\":\"jwt expired\"}") == "token.txt: JSON without a member \"token\"");
	CHECK(read("neuwerkctl: nobody answers\n") ==
	      "token.txt: no token in it: one line that starts with eyJ is expected");
	CHECK(read("eyJ\xe9.a").starts_with("token.txt: line 1, column 4: byte 0xe9 is not UTF-8"));
	CHECK(read(std::string("\x1f\x8b\x08\0\0", 5)) ==
	      "token.txt: line 1, column 1: byte 0x1f is not text: is this the right file?");
}

TEST_CASE("decoding keeps the characters, and removes what an editor has added")
{
	CHECK(decoded("a: \xc3\xa4\r\nb\rc\n", "x") == "a: \xc3\xa4\nb\nc\n");
	CHECK(decoded(std::string("\xff\xfe\xe4\x00\x3d\xd8\x00\xde", 8), "x") == "\xc3\xa4\xf0\x9f\x98\x80");
	CHECK(decoded("", "x") == "");
}
