// Tests the limits on aliases, merges and anchors, and that sharing nodes never changes a document.
#include "policy/document/document.h"

#include "base/text.h"
#include "policy/materialise.h"
#include "policy/policy.h"
#include "base/yaml/parser.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::policy;

namespace {

// The document as compact JSON, or why it is refused.
std::string outcome_of(std::string_view yaml)
{
	const auto node = read_yaml(yaml);
	return node ? write_json(*node, Layout::compact) : node.error().what;
}

} // namespace

TEST_CASE("nesting is refused at the first bracket beyond the limit, also when aliases build it")
{
	CHECK(outcome_of(std::string(1 << 20, '[')) == "line 1, column 33: nested deeper than 32 levels");
	std::string chain = "- &a0 []\n";
	for (int i = 1; i < 40; i++)
		chain += text("- &a", i, " [*a", i - 1, "]\n");
	CHECK(outcome_of(chain) == "line 33, column 3: nested deeper than 32 levels");
}

TEST_CASE("an alias shares the memory of its anchor")
{
	const Node node = read_yaml("[&a [1, 2], *a]").value();
	CHECK(node.items()[0].items().data() == node.items()[1].items().data());
}

TEST_CASE("a written key wins over a merged one, and an earlier merged key over a later one")
{
	CHECK(outcome_of("{a: 0, <<: [{a: 1, b: 1}, {b: 2, c: 2, d: 2}], d: 0}") ==
	      R"({"a":0,"d":0,"b":1,"c":2})");
	CHECK(outcome_of("{<<: {b: 1}, a: 0, a: 1}") ==
	      "line 1, column 1: key 'a' occurs twice in one object");
	CHECK(outcome_of("{<<: 1}") ==
	      "line 1, column 1: << merges an object or a list of them, not a number");
}

TEST_CASE("the keys that merges bring in are limited")
{
	std::string document = "- &a {";
	for (int i = 0; i < 1024; i++)
		document += text('k', i, ',');
	document += "}\n- <<: [";
	for (std::size_t i = 0; i <= merged_limit_count / 1024; i++)
		document += "*a,";
	CHECK(outcome_of(document + ']').substr(0, 99) ==
	      "line 2, column 3: << merges more than 2097152 keys in this document");
}

TEST_CASE("keys count towards the nodes that a YAML document may have")
{
	std::string document = "{";
	for (std::size_t i = 0; i <= yaml::written_node_limit_count / 2; i++)
		document += "a,";
	CHECK(outcome_of(document).starts_with("line 1, column 4000002: more than 4000000 keys and values"));
}

TEST_CASE("the number of anchors is limited")
{
	std::string document;
	for (std::size_t i = 0; i <= yaml::anchor_limit_count; i++)
		document += text("- &", i, '\n');
	CHECK(outcome_of(document).substr(0, 99) == "line 250001, column 3: more than 250000 anchors");
}

TEST_CASE("a document that would be too large to store is refused before its rules are read")
{
	std::string document = R"({"source_groups": [{"rules": [)";
	for (int i = 0; i < 400'000; i++)
		document += R"({"match":{}},)";
	const auto refused = parse(document + "{}]}]}", Syntax::json, model::Action::deny, Writer::client);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.contains("values; the limit is 4194304"));
}

TEST_CASE("the stored values are counted alike before and after a document is read")
{
	const std::string document =
		R"({"source_groups": [{"id": "g", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/8"]},
		"rules": [{"id": "r", "action": "allow", "match": {"proto": "tcp", "tls": {"sni": ["a.example"]}}}]}]})";
	const Node tree = read_json(document).value();
	CHECK(stored_value_count(tree, Kind::document) ==
	      materialised(tree, parse(document, Syntax::json).value()).value_count);
}

TEST_CASE("completing a group does not change the note that it is an alias of")
{
	Node tree = read_yaml("{x-all: &all [{id: a}, {id: b, mode: audit}], source_groups: *all}").value();
	insert_group_mode(tree, "enforce");
	CHECK(write_json(tree, Layout::compact) ==
	      R"({"x-all":[{"id":"a"},{"id":"b","mode":"audit"}],)"
	      R"("source_groups":[{"id":"a","mode":"enforce"},{"id":"b","mode":"audit"}]})");
}

TEST_CASE("written YAML is read back to the same tree")
{
	const std::string json =
		text(R"({"a":[[1,[]],{"b":{"c":null},"443":"443"},{},"","::/0","a\nb",true,1.5],")",
		     std::string(2000, 'k'), R"(":{"d":["~"]}})");
	CHECK(outcome_of(write_yaml(read_json(json).value())) == json);
}
