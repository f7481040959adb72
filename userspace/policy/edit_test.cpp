// Tests single-rule edit requests, and their effect on the stored text.
#include "policy/edit.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using policy::RuleRequest;

namespace {

constexpr std::string_view deny = R"({"action": "deny", "match": {"dst_ports": [25]}})";

std::string document()
{
	constexpr std::string_view written = R"(
x-note: {rules: ["]", "source_groups"]}
source_groups:
  - {id: empty, mode: audit, sources: {ips: [10.0.0.1]}}
  - id: 'g "1"/ä'
    mode: enforce
    sources: {ips: [10.0.0.2]}
    rules:
      - {id: a, action: allow, match: {}, x-why: "}, {"}
      - {id: b, action: allow, match: {}}
      - {id: c, action: allow, match: {}}
  - id: twins
    mode: enforce
    sources: {ips: [10.0.0.3]}
    rules: [{id: t, action: allow, match: {}}, {id: t, action: deny, match: {}}]
)";
	return policy::accept(written, policy::Syntax::yaml, {}).value().stored;
}

constexpr std::string_view group = "g \"1\"/ä";

// The ids of the group afterwards, or the error.
std::string after(const RuleRequest &request)
{
	const std::string before = document();
	const auto accepted = policy::accept_edit(policy::outline_of(before), request);
	if (!accepted)
		return accepted.error().what;
	const std::string stored = policy::edited(before, std::span(&accepted->edit, 1)).value();
	const auto again =
		policy::accept(stored, policy::Syntax::json, {.writer = policy::Writer::client}).value();
	CHECK(again.stored == stored);
	std::string ids;
	for (const model::Rule &rule : again.policy.source_groups.at(accepted->edit.places.group).rules)
		ids += rule.id + (rule.action == model::Action::deny ? "!" : "");
	return ids;
}

} // namespace

TEST_CASE("a rule is added, changed, moved and deleted")
{
	CHECK(after({group, "d", deny, {}}) == "abcd!");
	CHECK(after({group, "d", deny, "a"}) == "d!abc");
	CHECK(after({group, "b", deny, {}}) == "ab!c");
	CHECK(after({group, "b", deny, "b"}) == "ab!c");
	CHECK(after({group, "a", deny, "c"}) == "ba!c");
	CHECK(after({group, "c", deny, "a"}) == "c!ab");
	CHECK(after({group, "a", {}, {}}) == "bc");
	CHECK(after({group, "c", {}, {}}) == "ab");
	CHECK(after({"empty", "d", deny, {}}) == "d!");
	CHECK(after({group, "d", "- id: d\n  action: deny\n  match: {}\n", {}, policy::Syntax::yaml}) ==
	      "abcd!");
	CHECK(policy::stored_rule(document(), group, "a").value().ends_with(R"("x-why":"}, {"})"));
}

TEST_CASE("what is wrong with an edit is named")
{
	CHECK(after({"nobody", "a", deny, {}}) == "the policy has no group 'nobody'");
	CHECK(after({"empty", "a", {}, {}}) == "group 'empty' has no rule 'a'");
	CHECK(after({"empty", "a", deny, "z"}) == "group 'empty' has no rule 'z'");
	CHECK(after({"twins", "t", {}, {}})
		      .starts_with("group 'twins': rules[0] and rules[1] are both named 't'"));
	const auto refusal = [](std::string_view rule) { return after({"empty", "a", rule, {}}); };
	CHECK(refusal(R"({"id": "b", "action": "deny", "match": {}})")
		      .starts_with("E_RULE_ID: id: 'b' is not 'a'"));
	CHECK(refusal(R"({"action": "deny", "match": {"dst_ports": ["9-1"]}})")
		      .starts_with("E_PORT: match.dst_ports[0]"));
	CHECK(refusal(R"({"action": "allow", "match": {"dst_ips": []}})")
		      .starts_with("E_EMPTY: match.dst_ips"));
	CHECK(refusal(document()) == "E_KEY: this is a whole policy, not one rule");
	CHECK(refusal("[]").starts_with("E_JSON: expected an object"));
	CHECK(refusal("").starts_with("E_JSON"));
	const std::string deep = text(R"({"action": "deny", "match": {}, "x-": )", std::string(30, '['),
				      std::string(30, ']'), '}');
	CHECK(refusal(deep).starts_with("E_JSON: within the document"));
}

TEST_CASE("a damaged edit changes nothing")
{
	for (const std::string_view json :
	     {"", "{}", R"({"group":0})", R"({"group":0,"to":0})", R"({"group":-1,"from":0})"})
		CHECK_FALSE(policy::edit_of(json));
	const model::Policy whole = policy::parse(document(), policy::Syntax::json).value();
	for (const policy::RulePlaces &places :
	     {policy::RulePlaces{3, 0, {}}, {0, 0, {}}, {1, {}, 4}, {1, 0, 3}}) {
		const policy::RuleEdit edit{places, R"({"id":"d","action":"deny","match":{}})"};
		CHECK_FALSE(policy::edited(document(), std::span(&edit, 1)));
		CHECK_FALSE(policy::read_change(whole, edit));
	}
}

TEST_CASE("the size of a stored text is never too small")
{
	policy::StoredSize size;
	size.add(R"({"a":[1,2],"b":{"c":null}})");
	CHECK(size.values == 6);
	CHECK(size.is_within_limits());
	size.add(std::string(std::size_t{1} << 22, ','));
	CHECK_FALSE(size.is_within_limits());
}

TEST_CASE("adding a rule to a large group does not reallocate its rules")
{
	std::string rules;
	for (int i = 0; i < 1024; i++)
		rules += text(i ? "," : "", R"({"id":"r)", i, R"(","action":"deny","match":{}})");
	const std::string list = R"({"id":"g","mode":"enforce","sources":{"cidrs":["10.0.0.0/8"]},"rules":[)";
	model::Policy policy =
		policy::parse(text(R"({"source_groups":[)", list, rules, "]}]}"), policy::Syntax::json)
			.value();
	const model::Rule *first = policy.source_groups[0].rules.data();
	policy::apply(policy, {.places = {.group = 0, .from = {}, .to = 1}, .rule = {}});
	CHECK(policy.source_groups[0].rules.data() == first);
}
