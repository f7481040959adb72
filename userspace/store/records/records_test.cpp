// Tests that the table of records has no duplicates and matches the documentation.
#include "store/records/records.h"

#include <doctest/doctest.h>

#include <fstream>
#include <iterator>

namespace neuwerk::records {

TEST_CASE("every record is of one kind")
{
	for (const Kind &kind : kinds) {
		CAPTURE(kind.key);
		for (const Kind &other : kinds)
			CHECK((&other == &kind || !other.key.starts_with(kind.key) ||
			       !kind.key.ends_with('/')));
		CHECK(kind_of(kind.key) == &kind);
	}
	CHECK(kind_of("cluster/nodes/4b8e")->what == "node");
	CHECK(kind_of("cluster/planned") == nullptr);
	CHECK(kind_of("auth/") == nullptr);
}

TEST_CASE("no secret is shown")
{
	for (const Kind &kind : kinds)
		CHECK_MESSAGE((!kind.is_shown || (kind.form != Form::sealed && kind.form != Form::envelope)),
			      kind.key);
	CHECK_FALSE(kind_of(key::signing_keys)->is_shown);
}

TEST_CASE("members that only another release knows stay when a record is edited")
{
	CHECK(with_unknown(R"({"name":"a","labels":{"x":[1,"}"]},"on":true})", R"({"name":"b","on":null})") ==
	      R"({"name":"b","on":null,"labels":{"x":[1,"}"]}})");
	CHECK(with_unknown(R"({ "a" : 1 , "b" : 2 })", R"({"a":3})") == R"({"a":3,"b":2})");
	for (const char *before : {"", "1", "[1]", "{}", R"({"a":1})", R"({"a":1,"b)", "{,}"})
		CHECK(with_unknown(before, R"({"a":2})") == R"({"a":2})");
	for (const char *after : {"", "0", "[]", "{}", "text"})
		CHECK(with_unknown(R"({"a":1})", after) == after);
}

TEST_CASE("the manual has this table")
{
	std::ifstream page(NW_RECORDS_PAGE);
	const std::string written{std::istreambuf_iterator<char>(page), {}};
	CHECK_MESSAGE(written.contains(as_markdown()), "docs/internals/records.md should have:\n",
		      as_markdown());
}

} // namespace neuwerk::records
