// Merges pairs of edits to one small policy, as two administrators would make them.
#include "policy/merge/merge.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/document/document.h"
#include "policy/merge/check.h"
#include "policy/merge/lines.h"
#include "policy/merge/values.h"

#include <doctest/doctest.h>

namespace neuwerk::policy {

namespace {

using Texts = std::vector<std::string>;

const std::string ssh = "{id: ssh, action: allow, match: {proto: tcp, dst_ports: [22]}}",
		  web = "{id: web, action: allow, match: {proto: tcp, dst_ports: [443]}}",
		  mail = "{id: mail, action: deny, match: {proto: tcp, dst_ports: [25]}}",
		  block = "{id: block, action: deny, match: {dst_ips: [192.0.2.1]}}",
		  ntp = "{id: ntp, action: allow, match: {proto: udp, dst_ports: [123]}}";

std::string replaced(std::string whole, std::string_view part, std::string_view replacement)
{
	const std::size_t place = whole.find(part);
	REQUIRE(place != std::string::npos);
	return whole.replace(place, part.size(), replacement);
}

std::string group_of(std::string_view id, const Texts &rules, std::string_view network = "10.0.0.0/24")
{
	std::string out =
		text("- id: ", id, "\n  mode: enforce\n  sources: {cidrs: [", network, "]}\n  rules:\n");
	for (const std::string &rule : rules)
		out += text("  - ", rule, '\n');
	return out;
}

std::string policy_of(const Texts &rules)
{
	return "source_groups:\n" + group_of("office", rules);
}

Texts conflicts_of(const ThreeWay<std::string_view> &documents)
{
	Texts sentences;
	for (const MergeConflict &conflict : merge_documents(documents).value().conflicts)
		sentences.push_back(conflict.what);
	return sentences;
}

void check_result(const ThreeWay<std::string_view> &documents, const std::string &expected,
		  const std::set<std::string> &keep_mine = {})
{
	CHECK(merging::fingerprint(merge_documents(documents, keep_mine).value().document) ==
	      merging::fingerprint(read_yaml(expected).value()));
}

// It does not matter who wrote first.
void check_merges(const std::string &base, const std::string &one, const std::string &other,
		  const std::string &expected)
{
	for (const ThreeWay<std::string_view> &documents :
	     {ThreeWay<std::string_view>{base, one, other}, {base, other, one}}) {
		CHECK(conflicts_of(documents) == Texts{});
		check_result(documents, expected);
	}
}

void check_conflict(const ThreeWay<std::string_view> &documents, const std::string &what,
		    const std::string &if_mine, const std::string &if_theirs)
{
	CHECK(conflicts_of(documents) == Texts{what});
	check_result(documents, if_mine, {what});
	check_result(documents, if_theirs);
}

MergeCheck check_of(const ThreeWay<std::string_view> &documents)
{
	const auto load = [](std::string_view document) -> Result<std::unique_ptr<MergeVersion>> {
		auto parsed = NW_TRY(parse(document, Syntax::yaml));
		auto compiled = NW_TRY(compile(parsed, {{parse_network("10.0.0.0/8").value()}}, {}));
		return std::make_unique<MergeVersion>(std::move(parsed), std::move(compiled));
	};
	REQUIRE(conflicts_of(documents) == Texts{});
	return check_merge(documents, write_yaml(merge_documents(documents).value().document), load, {})
		.value();
}

} // namespace

TEST_CASE("a renamed rule stays behind a deny that the other side puts before it, and follows a move")
{
	const std::string https = replaced(web, "web", "https"), smtp = replaced(mail, "mail", "smtp");
	check_merges(policy_of({ssh, web}), policy_of({ssh, https}), policy_of({ssh, block, web}),
		     policy_of({ssh, block, https}));
	check_merges(policy_of({web, mail}), policy_of({web, smtp}), policy_of({mail, web}),
		     policy_of({smtp, web}));
}

TEST_CASE("a renamed group stays behind a group that the other side puts before it, and gets its new rules")
{
	const std::string strict = "source_groups:\n" + group_of("strict", {block}, "10.0.0.0/25");
	check_merges(policy_of({web}), "source_groups:\n" + group_of("staff", {web, ssh}),
		     strict + group_of("office", {mail, web}), strict + group_of("staff", {mail, web, ssh}));
}

TEST_CASE("a deletion conflicts with a rename, and with an edit that leaves nothing to recognise")
{
	for (const std::string &changed :
	     {replaced(web, "web", "https"), replaced(replaced(web, "web", "https"), "443", "8443")})
		check_conflict({policy_of({ssh, web}), policy_of({ssh, changed}), policy_of({ssh})},
			       "One side deletes rule 'office/web', and the other changes it.",
			       policy_of({ssh, changed}), policy_of({ssh}));
	const std::string other = group_of("lab", {ssh}, "10.0.1.0/24"),
			  renamed = "source_groups:\n" + group_of("staff", {web}) + other;
	check_conflict({policy_of({web}) + other, renamed, "source_groups:\n" + other},
		       "One side deletes group 'office', and the other changes it.", renamed,
		       "source_groups:\n" + other);
}

TEST_CASE("a move conflicts with an edit that leaves nothing to recognise")
{
	const std::string smtp = replaced(replaced(mail, "mail", "smtp"), "25", "25, 587");
	CHECK(conflicts_of({policy_of({web, mail}), policy_of({web, smtp}), policy_of({mail, web})}) ==
	      Texts{"Both sides change the order of the rules of group 'office'."});
}

TEST_CASE("of two new rules in one place, the deny comes first")
{
	check_merges(policy_of({}), policy_of({web}), policy_of({block}), policy_of({block, web}));
	check_conflict({policy_of({}), policy_of({web, mail}), policy_of({ssh, block})},
		       "Both sides change the order of the rules of group 'office'.",
		       policy_of({web, mail, ssh, block}), policy_of({ssh, block, web, mail}));
}

TEST_CASE("moves merge unless they overlap, or cross a new rule of the other side")
{
	const std::string order = "Both sides change the order of the rules of group 'office'.",
			  base = policy_of({ssh, web, mail, ntp});
	check_merges(base, policy_of({web, ssh, mail, ntp}), policy_of({ssh, web, ntp, mail}),
		     policy_of({web, ssh, ntp, mail}));
	const std::string first = policy_of({web, ssh, mail, ntp}), second = policy_of({ssh, mail, web, ntp});
	check_conflict({base, first, second}, order, first, second);
	check_conflict({policy_of({ssh, web}), policy_of({web, ssh}), policy_of({ssh, block, web})}, order,
		       policy_of({block, web, ssh}), policy_of({ssh, block, web}));
}

TEST_CASE("priorities decide the order, and go only if they contradict it")
{
	const auto at = [](const std::string &rule, int priority) {
		return replaced(rule, ", ", text(", priority: ", priority, ", "));
	};
	const std::string base = policy_of({at(ssh, 20), at(web, 10)});
	check_merges(base, policy_of({at(ssh, 20), at(web, 10), at(ntp, 12)}),
		     policy_of({at(ssh, 20), at(web, 10), at(block, 15)}),
		     policy_of({at(web, 10), at(ntp, 12), at(block, 15), at(ssh, 20)}));
	check_merges(base, policy_of({at(ssh, 200), at(web, 100)}),
		     policy_of({at(ssh, 20), at(web, 10), at(block, 15)}), policy_of({web, block, ssh}));
	check_merges(base, base + "default_policy: deny\n", base, base + "default_policy: deny\n");
}

TEST_CASE(
	"the description of a rule merges with its selectors, but two selectors conflict and the rest merges")
{
	const std::string wider = replaced(web, "443", "80, 443"), noted = ", description: why, action",
			  udp = replaced(web, "tcp", "udp");
	check_merges(policy_of({web}), policy_of({wider}),
		     policy_of({block, replaced(web, ", action", noted)}),
		     policy_of({block, replaced(wider, ", action", noted)}));
	check_conflict({policy_of({web}), policy_of({wider, ssh}), policy_of({block, udp})},
		       "Both sides change rule 'office/web'.", policy_of({block, wider, ssh}),
		       policy_of({block, udp, ssh}));
}

TEST_CASE("references follow a rename of the other side")
{
	const auto with_set = [](std::string_view name, const Texts &rules) {
		return text("sets: [{id: ", name, ", entries: [192.0.2.7]}]\n", policy_of(rules));
	};
	const auto to = [](std::string_view set) {
		return text("{id: to, action: allow, match: {dst_sets: [", set, "]}}");
	};
	check_merges(with_set("old", {}), with_set("new", {}), with_set("old", {to("old")}),
		     with_set("new", {to("new")}));
	check_conflict({with_set("old", {}), with_set("old", {to("old")}), policy_of({})},
		       "One side deletes set 'old', and the other uses it.", with_set("old", {to("old")}),
		       policy_of({to("old (deleted)")}));
	const std::string another = replaced(with_set("new", {}), "192.0.2.7", "192.0.2.8");
	CHECK(conflicts_of({with_set("old", {}), another, with_set("old", {to("old")})}) ==
	      Texts{"One side deletes set 'old', and the other uses it."});

	const auto users = [](std::string_view group, std::string_view rule) {
		return text("inject: [{id: i, groups: [", group, "]}]\ntests: [{rule: ", group, '/', rule,
			    "}, {rule: ", rule, "}]\n");
	};
	const std::string renamed = "source_groups:\n" + group_of("staff", {replaced(web, "web", "https")});
	check_merges(policy_of({web}), renamed, policy_of({web}) + users("office", "web"),
		     renamed + users("staff", "https"));
}

TEST_CASE("two items never get one name, unless a side gave it to both")
{
	const std::string taken = replaced(block, "block", "https"), https = replaced(web, "web", "https");
	check_conflict({policy_of({web}), policy_of({https}), policy_of({taken, web})},
		       "Both sides use the name 'https', for rule 'office/web' and for rule 'office/https'.",
		       policy_of({replaced(taken, "https", "https-2"), https}),
		       policy_of({taken, replaced(https, "https", "https-2")}));
	check_conflict({policy_of({}), policy_of({https}), policy_of({taken})},
		       "Both sides add rule 'office/https', with different content.", policy_of({https}),
		       policy_of({taken}));
	const std::string twin = replaced(ssh, "ssh", "web");
	check_merges(policy_of({web, twin}), policy_of({twin}), policy_of({web, twin, mail}),
		     policy_of({twin, mail}));
}

TEST_CASE("lists of values merge by entry, and two replacements of one entry conflict")
{
	const auto from = [](std::string_view networks) {
		return "source_groups:\n" + group_of("office", {}, networks);
	};
	check_merges(from("10.0.1.0/24, 10.0.2.0/24"), from("10.0.2.0/24"),
		     from("10.0.1.0/24, 10.0.2.0/24, 10.0.3.0/24"), from("10.0.2.0/24, 10.0.3.0/24"));
	check_conflict({from("10.0.0.0/25"), from("10.0.0.0/26"), from("10.0.0.0/24")},
		       "Both sides change '10.0.0.0/25' in the cidrs of group 'office'.", from("10.0.0.0/26"),
		       from("10.0.0.0/24"));
}

TEST_CASE("a stored document merges with a written one, and mistakes survive for the validation")
{
	const std::string stored = accept(policy_of({block, web}), Syntax::yaml, {}).value().stored;
	check_merges(policy_of({web}), policy_of({web, ssh}), stored,
		     policy_of({block, web, ssh}) + "default_policy: deny\n");
	const auto merged = merge_documents(
		{policy_of({web}), policy_of({replaced(web, "443", "")}), policy_of({web, ssh})});
	CHECK(write_yaml(merged.value().document).contains("dst_ports: []"));
	CHECK(conflicts_of({"source_groups: [1, {rules: 2}, [3]]", "source_groups: {a: 1}",
			    "source_groups: [{rules: [4]}]"}) == Texts{"Both sides change source_groups."});
	CHECK(merge_documents({"{}", "a: [", "{}"}).error().what.starts_with("mine: line"));
	CHECK(merge_documents({"{}", "{}", "[]"}).error().what ==
	      "theirs: a policy must be a mapping of keys to values");
}

TEST_CASE("too many conflicts are refused")
{
	const auto with_port = [](int port, std::size_t count) {
		Texts rules;
		for (std::size_t index = 0; index < count; index++)
			rules.push_back(text("{id: r", index, ", action: deny, match: {src_ports: [", index,
					     "], dst_ports: [", port, "]}}"));
		return policy_of(rules);
	};
	const std::size_t most = merge_conflict_limit_count;
	CHECK(conflicts_of({with_port(1, most), with_port(2, most), with_port(3, most)}).size() == most);
	CHECK(merge_documents({with_port(1, most + 1), with_port(2, most + 1), with_port(3, most + 1)})
		      .error()
		      .kind == ErrorKind::conflict);
}

TEST_CASE("lines keep the comments of both sides, in the order that is accepted")
{
	const std::string base = "# top\n" + policy_of({ssh, web}),
			  mine = "# top\n" + policy_of({ssh, block + " # mine", web}),
			  theirs = "# new top\n" + policy_of({ssh, ntp + " # theirs", web});
	const Node merged = merge_documents({base, mine, theirs}).value().document;
	const auto lines = merge_lines({base, mine, theirs},
				       [&](const std::string &each) { return has_value(each, merged); });
	CHECK(lines.is_accepted);
	CHECK(lines.text == "# new top\n" + policy_of({ssh, block + " # mine", ntp + " # theirs", web}));
	const auto never = [](const std::string &) { return false; };
	CHECK(merge_lines({"a\nb\nc\nd", "A\nb\nx\nd", "a\nB\nx\nd\ne"}, never).text == "A\nB\nx\nd\ne");
	CHECK(merge_lines({"a\nb\n", "A\r\nb\r\n", "a\nB\n"}, never).text == "A\r\nB\r\n");
	CHECK(merge_lines({"", "a\n", ""}, never).text == "a\n");
	CHECK(!merge_lines({"a", "b", "c"}, never).is_accepted);
}

TEST_CASE("the check names traffic that one side has closed and the other opens")
{
	const std::string all_tcp = "{id: tcp, action: allow, match: {proto: tcp}}";
	const MergeCheck deleted =
		check_of({policy_of({ssh, mail}), policy_of({ssh, mail, all_tcp}), policy_of({mail})});
	REQUIRE(deleted.reopened.size() == 1);
	CHECK(deleted.reopened[0].closed_by == Side::theirs);
	CHECK(deleted.reopened[0].sentence.ends_with("on TCP port 22."));
	const MergeCheck denied =
		check_of({policy_of({mail}), policy_of({mail, block}), policy_of({web, mail})});
	REQUIRE(denied.reopened.size() == 1);
	CHECK(denied.reopened[0].closed_by == Side::mine);
	CHECK(denied.reopened[0].sentence.contains("192.0.2.1 on TCP port 443"));
	const MergeCheck harmless =
		check_of({policy_of({ssh}), policy_of({ssh, web}), policy_of({block, ssh})});
	CHECK(harmless.reopened.empty());
	CHECK(harmless.is_complete);
}

TEST_CASE("the check is incomplete where a new rule meets HTTP rules of the other side, and runs the tests")
{
	const std::string
		plain = "{id: api, action: allow, match: {hosts: [api.test], proto: tcp, dst_ports: [443]}}",
		get = replaced(plain, "]", "], tls: {mode: intercept, http: {request: {methods: [GET]}}}");
	CHECK(!check_of({policy_of({plain}), policy_of({get}), policy_of({web, plain})}).is_complete);
	CHECK(check_of({policy_of({plain}), policy_of({get}), policy_of({ssh, plain})}).is_complete);
	const std::string test = "tests: [{name: closed, from: 10.0.0.1, to: 192.0.2.9, proto: tcp, dport: "
				 "22, expect: deny}]\n";
	CHECK(check_of({policy_of({web}), policy_of({web}) + test, policy_of({web, ssh})}).failing_tests ==
	      Texts{"closed"});
}

} // namespace neuwerk::policy
