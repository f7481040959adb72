// Tests the completion of documents from clients that omit unsupported keys.
#include "controller/policy/completed_document.h"

#include <doctest/doctest.h>

using namespace neuwerk::daemon;

namespace {

constexpr std::string_view standing =
	R"({"default_policy":"deny","match_dns_binding":"strict","source_groups":[{"tests":1}],)"
	R"("tests":[{"name":"a \"}\", b"}],"x-owner":"net","x-old":null})";

std::string completed(const std::string &sent)
{
	const auto document = completed_document(sent, standing);
	return document ? document->json : "as it is";
}

} // namespace

TEST_CASE("keys that published clients do not know stay when they are absent")
{
	CHECK(completed(R"({"source_groups": [{"id": "}"}] } )") ==
	      R"({"source_groups": [{"id": "}"}] ,"match_dns_binding":"strict","tests":[{"name":"a \"}\", b"}],)"
	      R"("x-owner":"net"} )");
	CHECK(completed("\xef\xbb\xbf{\"tests\":null}").starts_with("\xef\xbb\xbf{\"tests\":[{"));
	CHECK(completed(" {} ") ==
	      R"( {"match_dns_binding":"strict","tests":[{"name":"a \"}\", b"}],"x-owner":"net"} )");
}

TEST_CASE("a key that the client sends takes precedence, unless it is null")
{
	CHECK(completed(R"({"tests":[],"x-owner":"","match_dns_binding":"loose"})") == "as it is");
	const auto document = completed_document(
		R"({"match_dns_binding":null,"tests" : null , "x-owner":"me","default_policy":null})",
		standing);
	REQUIRE(document);
	CHECK(document->json ==
	      R"({"match_dns_binding":"strict","tests" : [{"name":"a \"}\", b"}] , "x-owner":"me","default_policy":null})");
	CHECK(document->kept == std::vector<std::string>{"tests", "match_dns_binding"});
}

TEST_CASE("a document with nothing to inherit stays as it was sent")
{
	CHECK_FALSE(completed_document("{}", R"({"default_policy":"deny","source_groups":[]})"));
	CHECK_FALSE(completed_document("{}", "{}"));
	CHECK_FALSE(completed_document("{}", ""));
}

TEST_CASE("a truncated or invalid JSON object is left to the parser")
{
	const std::string whole = R"({"a" : "\"", "b":[{"c":"]"}], "d":1 ,"e":{}})";
	REQUIRE(completed(whole) != "as it is");
	for (std::size_t size = 0; size < whole.size(); size++) {
		CAPTURE(size);
		CHECK(completed(whole.substr(0, size)) == "as it is");
	}
	for (const char *other :
	     {"[]", "null", "default_policy: deny", R"({"a":1,})", R"({"a":1 "b":2})", R"({a:1})"})
		CHECK(completed(other) == "as it is");
}
