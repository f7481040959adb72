// Tests the YAML that libyaml alone would refuse or misread, the positions in messages, and the limits.
#include "base/yaml/tree.h"

#include "base/text.h"
#include "base/yaml/masked_text.h"
#include "base/yaml/parser.h"
#include "base/yaml/quoting.h"

#include <doctest/doctest.h>

using namespace neuwerk;

namespace {

// Flow style, with each scalar in angle brackets.
std::string shown(const yaml::Value &value)
{
	using Kind = yaml::Value::Kind;
	if (value.kind == Kind::null || value.kind == Kind::scalar)
		return value.kind == Kind::null ? "~" : text('<', value.scalar, '>');
	std::string out;
	for (std::size_t i = 0; i < value.items.size(); i++)
		out += text(i ? " " : "", value.keys.empty() ? "" : shown(*value.keys[i]) + '=',
			    shown(*value.items[i]));
	return value.kind == Kind::mapping ? text('{', out, '}') : text('[', out, ']');
}

std::string outcome_of(std::string_view document)
{
	const auto tree = yaml::read_tree(document);
	return tree ? shown(*tree->root) : tree.error().what;
}

std::string times(std::size_t count, std::string_view unit)
{
	std::string out;
	while (count-- > 0)
		out += unit;
	return out;
}

} // namespace

TEST_CASE("IPv6 addresses need no quotes in a flow collection")
{
	CHECK(outcome_of("[::/0, ::1,::ffff:1.2.3.4, 2001:db8::1]") ==
	      "[<::/0> <::1> <::ffff:1.2.3.4> <2001:db8::1>]");
	CHECK(outcome_of("{to: ::1, from: 2001:db8::}") == "{<to>=<::1> <from>=<2001:db8::>}");
	CHECK(outcome_of("[ # \"all\"\n  ::/0 ]") == "[<::/0>]");
}

TEST_CASE("a colon next to a bracket or a quoted key still separates key and value")
{
	CHECK(outcome_of("{a:, b :, c:}") == "{<a>=~ <b>=~ <c>=~}");
	CHECK(outcome_of(R"({"a":1, "b" :2, "c":, "d:,": "e :f"})") ==
	      "{<a>=<1> <b>=<2> <c>=~ <d:,>=<e :f>}");
}

TEST_CASE("an anchor may have punctuation and any letter in its name")
{
	CHECK(outcome_of("a: &web.ports/é [1]\nb: *web.ports/é\nc: \"x *.example.com\"") ==
	      "{<a>=[<1>] <b>=[<1>] <c>=<x *.example.com>}");
	CHECK(outcome_of("[&a.b 1, &a/b 2, *a.b]") == "[<1> <2> <1>]");
	CHECK(outcome_of("[&a [&a 1], *a]") == "[[<1>] <1>]");
}

TEST_CASE("only a line feed ends a line, so no other character can end a comment")
{
	for (const std::string character :
	     {"\xc2\x85", "\u2028", "\u2029", "\r", "\x7f", "\xc2\x9b", "\xef\xbf\xbf"}) {
		CHECK(outcome_of("a: 1 # note" + character + "b: 2\n") == "{<a>=<1>}");
		CHECK(outcome_of("a: x" + character + "y\n") == "{<a>=<x" + character + "y>}");
	}
}

TEST_CASE("tabs are white space in blank lines, before comments and after a dash, but content in a block "
	  "scalar")
{
	CHECK(outcome_of("a: 1\n\t\n \t# note\nb:\n-\tx\n") == "{<a>=<1> <b>=[<x>]}");
	CHECK(outcome_of("a: | # note\n  x\n  \t# y\n  -\tz\nb: 1\n\t\n") ==
	      "{<a>=<x\n\t# y\n-\tz\n> <b>=<1>}");
}

TEST_CASE("a bracket may be indented with a tab, or not at all")
{
	CHECK(outcome_of("a: [\n\t1,\n\t2\n\t]\n") == "{<a>=[<1> <2>]}");
	CHECK(outcome_of("- a: # note\n  [1]\n  b:\n  {c: 2}\n") == "[{<a>=[<1>] <b>={<c>=<2>}}]");
}

TEST_CASE("a backslash escapes an apostrophe in double quotes only")
{
	CHECK(outcome_of(R"(["a\'b", "a\\'b", a\'b, 'a\'])") == R"([<a'b> <a\'b> <a\'b> <a\>])");
}

TEST_CASE("a syntax error names the line and the byte column of the original text")
{
	CHECK(outcome_of("a: 1\nb: [::1, é, @]\n").starts_with("line 2, column 14: found character"));
	CHECK(outcome_of("a: [1, 2").starts_with("line 1, column 9: did not find expected ',' or ']' at"));
	CHECK(outcome_of("a: [1,\n  2\nb: 3\n").contains("(while parsing a flow sequence from line 1)"));
	CHECK(outcome_of("a: *b") == "line 1, column 4: an alias refers to an anchor that is not defined");
	CHECK(outcome_of("a: &b [*b]") ==
	      "line 1, column 8: an alias refers to the value that it is part of");
}

TEST_CASE("a file without a document is null, and a second document is noticed")
{
	CHECK(outcome_of("") == "~");
	CHECK(outcome_of("# note\n") == "~");
	CHECK_FALSE(yaml::read_tree("%YAML 1.2\n---\na: 1\n...\n").value().has_more_documents);
	CHECK(yaml::read_tree("a: 1\n---\n").value().has_more_documents);
}

TEST_CASE("size, depth and expanded aliases of a file are limited")
{
	CHECK(outcome_of(std::string(yaml::file_limit_bytes + 1, ' ')).ends_with("the limit is 2097152"));
	CHECK(outcome_of(times(128, "[") + times(128, "]")).starts_with("[["));
	CHECK(outcome_of(std::string(yaml::file_limit_bytes, '[')) ==
	      "line 1, column 129: nested deeper than 128 levels");
	std::string deep = "- &a0 []\n", wide = deep;
	for (int i = 1; i < 130; i++) {
		deep += text("- &a", i, " [*a", i - 1, "]\n");
		wide += text("- &a", i, " [*a", i - 1, ", *a", i - 1, "]\n");
	}
	CHECK(outcome_of(deep) == "line 128, column 10: nested deeper than 128 levels");
	CHECK(outcome_of(wide).ends_with("more than 1048576 keys and values"));
}

TEST_CASE("only few values may be nested deeply")
{
	const std::string values = times(yaml::deep_node_limit_count + 1, "0,");
	CHECK(yaml::read_tree(times(12, "[") + values + times(12, "]")).has_value());
	CHECK(outcome_of(times(13, "[") + values)
		      .ends_with("keys and values are nested deeper than 12 levels"));
}

TEST_CASE("directives and masked bytes are limited before libyaml sees them")
{
	CHECK(outcome_of(times(65, "%TAG !a! b\n")) == "line 65, column 1: more than 64 %TAG directives");
	CHECK(outcome_of(std::string(yaml::masked_limit_bytes + 1, '\x7f'))
		      .starts_with("line 1, column 1000001: more than"));
}

TEST_CASE("quoted text is read back unchanged")
{
	const std::string words("\0 \"a\\\" \\' *b.c :d,\n\t\x7f\xc2\x85\u2028é", 28);
	CHECK(outcome_of(yaml::double_quoted(words)) == '<' + words + '>');
	CHECK(yaml::is_plain_word("10.0.0.0/8"));
	for (const char *other : {"", "-", "a: b", "a #b", "*a"})
		CHECK_FALSE(yaml::is_plain_word(other));
}
