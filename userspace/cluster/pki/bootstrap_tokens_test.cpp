// Tests the bootstrap-token file: every parse error, validity, and which token is current.
#include "cluster/pki/bootstrap_tokens.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/pki/test_files.h"

#include <doctest/doctest.h>

#include <sys/stat.h>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

std::string file_of(std::string_view entries)
{
	return text(R"({"tokens":[)", entries, "]}");
}

std::string current_kid(std::string_view entries, std::int64_t now_ms)
{
	const auto tokens = parse_bootstrap_tokens(file_of(entries));
	REQUIRE(tokens);
	const auto current = tokens->current(now_ms);
	return current ? current->kid : current.error().what;
}

} // namespace

TEST_CASE("a file of version 1 is read: hex and base64, open and bounded")
{
	const auto tokens = parse_bootstrap_tokens(file_of(R"({"kid":"a","token":"hex:00FF7f"},
			{"kid":"b","token":"b64:AP9/","valid_from":"2026-01-31T00:00:00Z","valid_until":null})"));
	REQUIRE(tokens);
	REQUIRE(tokens->tokens.size() == 2);
	CHECK(tokens->tokens[0].secret == std::string("\x00\xff\x7f", 3));
	CHECK(tokens->tokens[1].secret == tokens->tokens[0].secret);
	CHECK_FALSE(tokens->tokens[0].valid_from_ms);
	CHECK(tokens->tokens[1].valid_from_ms == 1'769'817'600'000);
	CHECK_FALSE(tokens->tokens[1].valid_until_ms);
	CHECK(tokens->tokens[0].may_enrol(Role::voter));
	CHECK(tokens->find("b") == &tokens->tokens[1]);
	CHECK(tokens->find("c") == nullptr);
}

TEST_CASE("roles and max_uses restrict a token")
{
	const auto tokens = parse_bootstrap_tokens(file_of(
		R"({"kid":"a","token":"hex:00112233445566778899aabbccddeeff","roles":["data_plane","relay"],"max_uses":3})"));
	REQUIRE(tokens);
	CHECK(tokens->warnings.empty());
	CHECK_FALSE(tokens->tokens[0].may_enrol(Role::voter));
	CHECK(tokens->tokens[0].may_enrol(Role::data_plane));
	CHECK(tokens->tokens[0].may_enrol(Role::relay));
	CHECK(tokens->tokens[0].max_uses == 3);
}

TEST_CASE("every way to get the file wrong has its own message, and no message shows a secret")
{
	const struct {
		const char *content, *what;
	} wrongs[] = {
		{"{", "bootstrap token: bad JSON"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2e7"},]})",
		 "the comma before this ']' is one too many"},
		{"{\"tokens\":[{\"kid\":\"a\",\"token\":\u201chex:5ec2e7\u201d}]}", "typographic quote"},
		{"[]", "bootstrap token: bad JSON"},
		{"{}", "bootstrap token: bad JSON"},
		{R"({"tokens":[7]})", "bootstrap token: bad JSON: tokens[0] is not an object"},
		{R"({"tokens":[{"kid":"","token":"hex:5ec2e7"}]})", "bootstrap token: tokens[0]: empty kid"},
		{R"({"tokens":[{"token":"hex:5ec2e7"}]})", "bootstrap token: tokens[0]: empty kid"},
		{R"({"tokens":[{"kid":"a","token":""}]})", "bootstrap token: kid 'a': empty token"},
		{R"({"tokens":[{"kid":"a","token":"hex:"}]})", "bootstrap token: kid 'a': empty token"},
		{R"({"tokens":[{"kid":"a"}]})", "bootstrap token: kid 'a': empty token"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2e7"},{"kid":"a","token":"hex:5ec2e7"}]})",
		 "bootstrap token: duplicate kid 'a'"},
		{R"({"tokens":[{"kid":"a","token":"5ec2e7"}]})", "kid 'a': unknown encoding"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2e"}]})", "kid 'a': bad hex"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2eg"}]})", "bad hex: digit 6"},
		{R"({"tokens":[{"kid":"a","token":"b64:5ec2e7!!"}]})", "kid 'a': base64"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2e7","valid_from":"yesterday"}]})",
		 "kid 'a': valid_from: bad timestamp"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2e7","valid_until":7}]})",
		 "kid 'a': valid_until: bad timestamp"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2e7","valid_from":"2027-01-01T00:00:00Z",)"
		 R"("valid_until":"2026-01-01T00:00:00Z"}]})",
		 "kid 'a': valid_from is later than valid_until"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2e7","roles":[]}]})", "kid 'a': roles"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2e7","roles":["king"]}]})", "kid 'a': roles"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2e7","max_uses":0}]})", "kid 'a': max_uses"},
		{R"({"tokens":[{"kid":"a","token":"hex:5ec2e7","max_uses":-1}]})", "kid 'a': max_uses"},
	};
	for (const auto &wrong : wrongs) {
		CAPTURE(wrong.content);
		const auto tokens = parse_bootstrap_tokens(wrong.content);
		REQUIRE_FALSE(tokens);
		CHECK(tokens.error().kind == ErrorKind::invalid_argument);
		CAPTURE(tokens.error().what);
		CHECK(tokens.error().what.contains(wrong.what));
		CHECK(!tokens.error().what.contains("5ec2e"));
	}
}

TEST_CASE("a file that Windows saved holds the same tokens")
{
	const std::string clean = file_of(R"({"kid":"a","token":"hex:00112233445566778899aabbccddeeff"})");
	std::string wide = "\xff\xfe";
	for (const char c : clean)
		wide.append({c, '\0'});
	for (const std::string &saved : {"\xef\xbb\xbf" + clean, wide}) {
		const auto tokens = parse_bootstrap_tokens(saved);
		REQUIRE_MESSAGE(tokens, (tokens ? "" : tokens.error().what));
		CHECK(tokens->tokens[0].secret.size() == 16);
	}
}

TEST_CASE("the file has bounds: tokens, kid")
{
	std::string many;
	for (std::size_t i = 0; i <= token_limit_count; i++)
		many += text(i == 0 ? "" : ",", R"({"kid":"k)", i, R"(","token":"hex:00"})");
	CHECK_FALSE(parse_bootstrap_tokens(file_of(many)));
	CHECK_FALSE(parse_bootstrap_tokens(file_of(
		text(R"({"kid":")", std::string(kid_limit_bytes + 1, 'k'), R"(","token":"hex:00"})"))));
}

TEST_CASE("valid but suspicious content produces a warning")
{
	const auto tokens =
		parse_bootstrap_tokens(file_of(R"({"kid":"a","token":"hex:00","valid_untill":"x"})"));
	REQUIRE(tokens);
	REQUIRE(tokens->warnings.size() == 2);
	CHECK(tokens->warnings[0].contains("'valid_untill'"));
	CHECK(tokens->warnings[1].contains("1 bytes"));
}

TEST_CASE("a token is valid at both of its ends and not a millisecond beyond")
{
	const BootstrapToken token{"a", "s", 1000, 2000, {}, {}};
	CHECK_FALSE(token.is_valid_at(999));
	CHECK(token.is_valid_at(1000));
	CHECK(token.is_valid_at(2000));
	CHECK_FALSE(token.is_valid_at(2001));
	CHECK(BootstrapToken{"a", "s", {}, {}, {}, {}}.is_valid_at(0));
}

TEST_CASE("the current token is the valid one that began last, then ends last, then has the larger kid")
{
	constexpr std::int64_t now_ms = 1'800'000'000'000; // 2027-01-15
	CHECK(current_kid(R"({"kid":"old","token":"hex:00"},
			     {"kid":"new","token":"hex:00","valid_from":"2026-01-01T00:00:00Z"},
			     {"kid":"next","token":"hex:00","valid_from":"2028-01-01T00:00:00Z"})",
			  now_ms) == "new");
	CHECK(current_kid(R"({"kid":"z","token":"hex:00","valid_until":"2029-01-01T00:00:00Z"},
			     {"kid":"a","token":"hex:00"})",
			  now_ms) == "a");
	CHECK(current_kid(R"({"kid":"z","token":"hex:00","valid_until":"2028-01-01T00:00:00Z"},
			     {"kid":"a","token":"hex:00","valid_until":"2029-01-01T00:00:00Z"})",
			  now_ms) == "a");
	CHECK(current_kid(R"({"kid":"a","token":"hex:00"},{"kid":"b","token":"hex:00"})", now_ms) == "b");
	CHECK(current_kid(R"({"kid":"a","token":"hex:00","valid_until":"2026-01-01T00:00:00Z"})", now_ms) ==
	      "bootstrap token: no token currently valid among 1: see valid_from and valid_until, and this "
	      "machine's clock");
}

TEST_CASE("a file that group or others may touch is refused with its mode and the one that is expected")
{
	const TestDirectory directory;
	SystemFiles files;
	const std::string path = directory.write("token", file_of(R"({"kid":"a","token":"hex:00"})"));
	for (const mode_t mode : {0644, 0640, 0620, 0610, 0604, 0602, 0601, 0660}) {
		REQUIRE(chmod(path.c_str(), mode) == 0);
		const auto tokens = load_bootstrap_tokens(files, path);
		REQUIRE_FALSE(tokens);
		CHECK(tokens.error().kind == ErrorKind::forbidden);
	}
	REQUIRE(chmod(path.c_str(), 0644) == 0);
	CHECK(load_bootstrap_tokens(files, path).error().what ==
	      "bootstrap token: " + path + ": mode 0644, expected 0600 or stricter: chmod 600");
	for (const mode_t mode : {0600, 0400}) {
		REQUIRE(chmod(path.c_str(), mode) == 0);
		CHECK(load_bootstrap_tokens(files, path));
	}
	const auto missing = load_bootstrap_tokens(files, path + "-missing");
	REQUIRE_FALSE(missing);
	CHECK(missing.error().what.starts_with("bootstrap token: unreadable: " + path));
	const auto large = load_bootstrap_tokens(
		files, directory.write("large", std::string(token_file_limit_bytes + 1, ' ')));
	REQUIRE_FALSE(large);
	CHECK(large.error().what.contains("more than 1048576"));
}

TEST_CASE("RFC 3339 in all its spellings, and nothing else")
{
	const std::int64_t noon = 1'769'860'800'000; // 2026-01-31T12:00:00Z
	for (const char *same : {"2026-01-31T12:00:00Z", "2026-01-31t12:00:00z", "2026-01-31 12:00:00Z",
				 "2026-01-31T14:00:00+02:00", "2026-01-31T06:30:00-05:30",
				 "2026-01-31T12:00:00.0Z", "2026-01-31T12:00:00.0009Z"}) {
		CAPTURE(same);
		CHECK(parse_time_ms(same) == noon);
	}
	CHECK(parse_time_ms("2026-01-31T12:00:00.5Z") == noon + 500);
	CHECK(parse_time_ms("1970-01-01T00:00:00Z") == 0);
	for (const char *wrong :
	     {"", "2026-01-31", "2026-01-31T12:00:00", "2026-02-30T12:00:00Z", "2026-13-01T12:00:00Z",
	      "2026-01-31T24:00:00Z", "2026-01-31T12:60:00Z", "2026-01-31T12:00:61Z", "2026-01-31T12:00:00.Z",
	      "2026-01-31T12:00:00+0200", "2026-01-31T12:00:00Zulu", "26-01-31T12:00:00Z",
	      "2026-01-31T12:00:00+24:00"}) {
		CAPTURE(wrong);
		CHECK_FALSE(parse_time_ms(wrong));
	}
}
