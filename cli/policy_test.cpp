// What the policy commands send, and what they make of the answers.
#include "base/error_cause.h"
#include "base/error_codes.h"
#include "nouns.h"
#include "policy_apply.h"
#include "client/policy_difference.h"
#include "test_world.h"

#include <doctest/doctest.h>

#include <algorithm>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

constexpr const char *no_difference = R"({"equivalent":true,"complete":true,"examples":[]})";

std::string difference(bool closes_everything, int judged, int ending)
{
	return R"({"equivalent":false,"complete":true,"opens":1,"closes":1,"closes_everything":)" +
	       std::string(closes_everything ? "true" : "false") + R"(,"flows":{"active":200,"judged":)" +
	       std::to_string(judged) + R"(,"ending":)" + std::to_string(ending) +
	       R"(},"examples":[)"
	       R"({"packet":{"source":"10.0.0.1","destination":"1.2.3.4","protocol":"tcp","source_port":49152,)"
	       R"("destination_port":25},"from":{"allowed":true,"group":"g","rule":"mail",)"
	       R"("match":{"proto":"tcp","dst_ports":[25,587]}},"to":{"allowed":false,"group":"default","rule":"",)"
	       R"("match":null}},)"
	       R"({"packet":{"source":"10.0.0.1","destination":"1.2.3.4","protocol":"icmp","icmp_type":8,)"
	       R"("icmp_code":0},"from":{"allowed":false,"group":"default","rule":"","match":null},)"
	       R"("to":{"allowed":true,"group":"g","rule":"any","match":{}}}]})";
}

// Somebody at a terminal who applies p.json.
struct Person {
	TemporaryDirectory directory;
	TestWorld ctl;
	std::string reply = "y";
	std::string question; // as it was asked; empty: it was not

	Person()
	{
		write_file(directory / "p.json", "{}");
		ctl.world.is_out_terminal = ctl.world.is_error_terminal = true;
	}
	Result<> apply(Words words = {})
	{
		words.add("FILE", directory / "p.json");
		TestWorld::Scripted transport(ctl);
		return apply_policy(Session(ctl.world, words, {}, &transport), [&](std::string_view asked) {
			question = asked;
			return std::optional(reply);
		});
	}
};

} // namespace

TEST_CASE("a policy is sent as it stands, with the type that its name or its first character tells")
{
	const TemporaryDirectory directory;
	write_file(directory / "p.yaml", "default_policy: deny\n");
	write_file(directory / "p.json", "{}");
	const Headers headers = {{"x-neuwerk-revision", "7"},
				 {"x-neuwerk-generation", "4"},
				 {"x-neuwerk-warning", "source_groups[0].colour: unknown key"},
				 {"x-neuwerk-warning", "second"}};
	TestWorld ctl;
	ctl.answer(200, no_difference).answer(200, "{}", headers);
	CHECK(ctl({"policy", "apply", "--confirm", "5m", "--message", "why & how", "--wait",
		   directory / "p.yaml"}) == 0);
	CHECK(line_of(ctl.requests.back()) ==
	      "PUT /api/v1/policy?confirm=300&message=why%20%26%20how&wait=required default_policy: deny\n");
	CHECK(ctl.requests.back().content_type == "application/yaml");
	CHECK(ctl.out == "policy revision 7 is active, generation 4\n"
			 "warning: source_groups[0].colour: unknown key\n"
			 "warning: second\n"
			 "run `neuwerkctl policy confirm` within 5m, or the previous policy is restored\n");

	ctl.answer(200, no_difference)
		.answer(200, "{}",
			{{"x-neuwerk-revision", "8"},
			 {"x-neuwerk-activation", "pending"},
			 {"x-neuwerk-not-enforced-by", "u3: have 7: too large"}});
	CHECK(ctl({"policy", "apply", "--if-revision", "7", directory / "p.json"}) == 0);
	CHECK(line_of(ctl.requests.back()) == "PUT /api/v1/policy?wait=all {}");
	CHECK(ctl.requests.back().content_type == "application/json");
	CHECK(ctl.requests.back().headers.at(0) == std::pair<std::string, std::string>{"If-Match", "\"7\""});
	CHECK(ctl.out ==
	      "policy revision 8 is committed, but not enforced yet: see `neuwerkctl policy status`\n"
	      "not enforced on node u3: have 7: too large\n");

	ctl.standard_input = " {\"default_policy\":\"deny\"}";
	ctl.answer(200, R"({"warnings":["w","w"],"not_enforceable":[]})");
	CHECK(ctl({"policy", "validate", "-"}) == 0);
	CHECK(ctl.requests.back().content_type == "application/json");
	CHECK(ctl.requests.back().path == "/api/v1/policy/validate");
	CHECK(ctl.out == "-: valid\nwarning: w\n");

	ctl.answer(200, no_difference).answer(200, "{}", headers);
	CHECK(ctl({"-o", "jsonl", "policy", "apply", directory / "p.json"}) == 0);
	CHECK(ctl.out ==
	      R"({"revision":7,"generation":4,"activation":"enforced","unchanged":false,)"
	      R"("not_enforced_by":[],"warnings":["source_groups[0].colour: unknown key","second"]})"
	      "\n");
	ctl.answer(200, no_difference)
		.answer(200, "{}", {{"x-neuwerk-revision", "7"}, {"x-neuwerk-unchanged", "true"}});
	CHECK(ctl({"policy", "apply", directory / "p.json"}) == 0);
	CHECK(ctl.out == "policy revision 7 was already active, generation 0\n");
	CHECK(ctl({"policy", "apply", "/nowhere/p.yaml"}) == 4);
	CHECK(ctl.error == "neuwerkctl: open: /nowhere/p.yaml: No such file or directory\n");
}

TEST_CASE("validate fails where apply would refuse, and names the file")
{
	const TemporaryDirectory directory;
	const std::string file = directory / "p.json";
	write_file(file, "{}");
	TestWorld ctl;
	ctl.answer(200, R"({"warnings":["w"],"not_enforceable":["more than 131072 nodes"]})");
	CHECK(ctl({"policy", "validate", file}) == 3);
	CHECK(ctl.out == "warning: w\n");
	CHECK(ctl.error == "neuwerkctl: " + file + ": apply would refuse it: more than 131072 nodes\n");

	ctl.answer(200, R"({"warnings":[],"not_enforceable":["test 'a' fails","test 'b' fails"]})");
	CHECK(ctl({"policy", "validate", file}) == 3);
	CHECK(ctl.out == "apply would refuse it: test 'a' fails\napply would refuse it: test 'b' fails\n");
	CHECK(ctl.error.ends_with("p.json: apply would refuse it for 2 reasons, first: test 'a' fails\n"));
	ctl.answer(200, R"({"warnings":[],"not_enforceable":["tls"]})");
	CHECK(ctl({"-o", "jsonl", "policy", "validate", file}) == 3);
	CHECK(ctl.out == "{\"warnings\":[],\"not_enforceable\":[\"tls\"]}\n");

	for (const char *verb : {"validate", "diff", "test"}) {
		ctl.answer(400, R"({"error":"E_JSON: line 3, column 2: bad"})");
		CHECK(ctl({"policy", verb, file}) == 3);
		CHECK(ctl.error == "neuwerkctl: " + file + ": E_JSON: line 3, column 2: bad\n");
	}
	ctl.answer(400, R"({"error":"to: E_PORT: x"})",
		   {{std::string(error_code_header), "invalid_to_policy"}});
	CHECK(ctl({"policy", "diff", file}) == 3);
	CHECK(ctl.error == "neuwerkctl: " + file + ": E_PORT: x\n");
	ctl.answer(400, R"({"error":"from: E_PORT: x"})",
		   {{std::string(error_code_header), "invalid_from_policy"}});
	CHECK(ctl({"policy", "diff", file}) == 3);
	CHECK(ctl.error == "neuwerkctl: the policy that it is compared with: E_PORT: x\n");
	ctl.answer(413, R"({"error":"request body too large: the limit is 9 bytes"})",
		   {{std::string(error_code_header), "body_too_large"}});
	CHECK(ctl({"policy", "validate", file}) == 9);
	CHECK(ctl.error.ends_with("the limit is 9 bytes; increase api.policy_body_max_mib\n"));
	ctl.answer(403, R"({"error":"admin role required"})");
	CHECK(ctl({"policy", "validate", file}) == 7);
	CHECK(ctl.error == "neuwerkctl: admin role required\n");
}

TEST_CASE_FIXTURE(Person, "whoever applies at a terminal sees first what opens and what closes")
{
	ctl.answer(200, difference(false, 200, 100)).answer(200, "{}", {{"x-neuwerk-revision", "8"}});
	REQUIRE(apply());
	CHECK(question.empty());
	CHECK(ctl.error == "- closes  g/mail (tcp, port 25, 587), such as tcp 10.0.0.1:49152 -> 1.2.3.4:25\n"
			   "+ opens   g/any (everything), such as icmp 10.0.0.1 -> 1.2.3.4 type 8 code 0\n"
			   "opens 1, closes 1; 100 of 200 flows end\n");
	CHECK(line_of(ctl.requests.at(0)) == "POST /api/v1/policy/diff {}");
	CHECK(line_of(ctl.requests.at(1)) == "PUT /api/v1/policy?wait=all {}");
	CHECK(ctl.requests.at(1).headers == Headers{{"Prefer", "handling=strict"}});
}

TEST_CASE_FIXTURE(Person, "closing everything, or ending most flows, takes a yes")
{
	ctl.answer(200, difference(false, 100, 51), {{"x-neuwerk-revision", "7"}}).answer(200, "{}");
	REQUIRE(apply());
	CHECK(question == "about 102 of 200 flows end. Apply it? [y/N] ");
	CHECK(ctl.requests.back().headers.at(0) == std::pair<std::string, std::string>{"If-Match", "\"7\""});

	reply = "";
	ctl.requests.clear();
	ctl.answer(200, difference(true, 0, 0));
	const auto declined = apply();
	CHECK(question == "this policy denies all traffic that is allowed now. Apply it? [y/N] ");
	REQUIRE_FALSE(declined);
	CHECK(declined.error().what.ends_with("p.json: not applied, nothing changed"));
	CHECK(ctl.requests.size() == 1);

	question.clear();
	Words agreed;
	agreed.add("--yes", "yes");
	ctl.answer(200, difference(true, 0, 0)).answer(200, "{}");
	REQUIRE(apply(agreed));
	CHECK(question.empty());
	CHECK(ctl.error.find("- closes  g/mail") != std::string::npos);
}

TEST_CASE_FIXTURE(Person, "a script is not asked, but told")
{
	ctl.world.is_out_terminal = false;
	ctl.answer(200, difference(true, 200, 200)).answer(200, "{}");
	REQUIRE(apply());
	CHECK(question.empty());
	CHECK(ctl.error == "neuwerkctl: warning: this policy denies all traffic that is allowed now; 200 of "
			   "200 flows end; use --yes to suppress this warning\n");
	ctl.requests.clear();
	Words agreed;
	agreed.add("--yes", "yes");
	ctl.answer(200, "{}");
	REQUIRE(apply(agreed));
	CHECK(ctl.requests.size() == 1);
}

TEST_CASE_FIXTURE(Person, "what a comparison cannot say does not keep anybody from applying")
{
	ctl.answer(400, R"({"error":"from: too old"})",
		   {{std::string(error_code_header), "invalid_from_policy"}})
		.answer(200, "{}");
	REQUIRE(apply());
	CHECK(ctl.error == "cannot preview the changes: the policy that it is compared with: too old\n");
	ctl.error.clear();
	ctl.answer(400, R"({"error":"to: E_PORT: x"})",
		   {{std::string(error_code_header), "invalid_to_policy"}})
		.answer(400, R"({"error":"E_PORT: x"})");
	CHECK(apply().error().what.ends_with("p.json: E_PORT: x"));
	CHECK(ctl.error.empty());
}

TEST_CASE("a changed set or HTTP rule is a difference, and the preview names it")
{
	const Json diff = Json::parse(R"({"equivalent":true,"fields":[{"path":"","field":"sets.bad.feeds"},
		{"path":"lan/read","field":"match.tls.http.request.methods"}]})")
				  .value();
	CHECK(is_different(diff));
	CHECK(preview_of(diff).starts_with("~ changes lan/read, sets.bad.feeds\n"));
}

TEST_CASE("a preview has 20 lines at most, and says that there is more")
{
	std::string examples;
	for (int i = 0; i < 20; i++)
		examples += std::string(i ? "," : "") +
			    R"({"packet":{},"from":{"allowed":true,"group":"g","rule":"r"},"to":{}})";
	const auto diff = Json::parse(R"({"complete":false,"opens":0,"closes":40,"flows":null,"examples":[)" +
				      examples + "]}");
	REQUIRE(diff);
	const std::string preview = preview_of(*diff);
	CHECK(std::ranges::count(preview, '\n') == 20);
	CHECK(preview.ends_with("and more: run `neuwerkctl policy diff` for details\nopens 0, closes 40\n"));
}

TEST_CASE("an appliance that does not count what changes is not said to count nothing")
{
	const auto diff = Json::parse(R"({"complete":true,"examples":[]})");
	REQUIRE(diff);
	CHECK(preview_of(*diff).empty());
	CHECK(drastic_part_of(*diff).empty());
}

TEST_CASE("a number alone is seconds, unless nobody could confirm in them")
{
	const TemporaryDirectory directory;
	write_file(directory / "p.json", "{}");
	TestWorld ctl;
	ctl.answer(200, no_difference).answer(200, "{}");
	CHECK(ctl({"policy", "apply", "--confirm", "300", directory / "p.json"}) == 0);
	CHECK(ctl.requests.back().path == "/api/v1/policy?confirm=300&wait=all");
	CHECK(ctl.out.ends_with(
		"run `neuwerkctl policy confirm` within 300 seconds, or the previous policy is restored\n"));
	CHECK(ctl({"policy", "apply", "--confirm", "5", "p"}) == exit_usage);
	CHECK(ctl.error.starts_with(
		"neuwerkctl: --confirm: 5 is 5 seconds, too short to confirm: did you mean 5m? "
		"Write 5s if not\n"));
	ctl.answer(200, no_difference).answer(200, "{}");
	CHECK(ctl({"policy", "apply", "--confirm", "5s", directory / "p.json"}) == 0);
}

TEST_CASE("a comparison names what changed, and packets that show it")
{
	const TemporaryDirectory directory;
	write_file(directory / "p.yaml", "default_policy: deny\n");
	TestWorld ctl;
	ctl.answer(
		200,
		R"({"equivalent":false,"complete":false,"default_policy_changed":true,)"
		R"("groups":{"added":["g2"],"removed":[],"changed":[],"moved":[]},"rules":{"added":[],"removed":["g/r"]},)"
		R"("examples":[{"packet":{"source":"10.0.0.2","destination":"1.2.3.4","protocol":"tcp","source_port":0,)"
		R"("destination_port":80},"from":{"verdict":"allowed","group":"g","rule":"r"},)"
		R"("to":{"verdict":"denied_by_default","group":"default","rule":""}}]})");
	CHECK(ctl({"policy", "diff", "--revision", "3", directory / "p.yaml"}) == 0);
	CHECK(ctl.requests.back().path == "/api/v1/policy/diff?revision=3");
	CHECK(ctl.out == "group added: g2\n"
			 "rule removed: g/r\n"
			 "default_policy changed\n"
			 "packet tcp 10.0.0.2:0 -> 1.2.3.4:80: allowed by g/r => denied_by_default by "
			 "default (default)\n"
			 "there may be more packets that are treated differently\n");
	ctl.answer(200, R"({"equivalent":true,"complete":true,"groups":{},"rules":{},"examples":[]})");
	CHECK(ctl({"policy", "diff", "--exit-code", directory / "p.yaml"}) == 0);
	CHECK(ctl.out == "no packet is treated differently\n");
}

TEST_CASE("a comparison tells what changed inside a rule, and scripts may ask for an exit code")
{
	const TemporaryDirectory directory;
	const std::string file = directory / "p.yaml";
	write_file(file, "default_policy: deny\n");
	const char *const changed =
		R"({"equivalent":true,"complete":true,"default_policy_changed":false,)"
		R"("groups":{"added":[],"removed":[],"changed":["g"],"moved":[]},"rules":{"changed":["g/web"]},"fields":[)"
		R"({"path":"g","field":"sources.cidrs","from":["a","b","c","d","e","f","g"],)"
		R"("to":["b","c","d","e","f","g","h"]},)"
		R"({"path":"g/web","field":"match.dst_ports","from":[443],"to":[443,"8000-8080"]},)"
		R"({"path":"g/web","field":"match.proto","from":"tcp","to":null}],"examples":[]})";
	TestWorld ctl;
	ctl.answer(200, changed);
	CHECK(ctl({"policy", "diff", file}) == 0);
	CHECK(ctl.out == "group changed: g\n"
			 "  sources.cidrs: without a, with h\n"
			 "rule changed: g/web\n"
			 "  match.dst_ports: 443 => 443, 8000-8080\n"
			 "  match.proto: tcp => (not set)\n"
			 "no packet is treated differently\n");
	ctl.answer(200, changed);
	CHECK(ctl({"policy", "diff", "--exit-code", file}) == 5);
	CHECK(ctl.error == "neuwerkctl: " + file + ": different\n");
}

TEST_CASE("a policy whose tests fail exits 3 and names them")
{
	const TemporaryDirectory directory;
	write_file(directory / "p.json", "{}");
	TestWorld ctl;
	ctl.answer(200, R"({"passed":false,"tests":[{"name":"web","passed":true,"detail":"allowed: g/web"},)"
			R"({"name":"mail","passed":false,"detail":"expected deny, but allowed: g/any"}]})");
	CHECK(ctl({"policy", "test", directory / "p.json"}) == 3);
	CHECK(ctl.out == "ok    web: allowed: g/web\nFAILS mail: expected deny, but allowed: g/any\n");
	CHECK(ctl.error == "neuwerkctl: 1 of 2 tests of the policy failed\n");
	ctl.answer(200, R"({"passed":true,"tests":[]})");
	CHECK(ctl({"policy", "test"}) == 0);
	CHECK(line_of(ctl.requests.back()) == "POST /api/v1/policy/test");
	CHECK(ctl.out.ends_with("the policy has no tests\n"));
}

TEST_CASE("the state of a policy says what is not enforced, and what waits for a confirmation")
{
	TestWorld ctl;
	ctl.answer(200,
		   R"({"revision":8,"generation":4,"enforced_revision":7,"enforced_since":"T1",)"
		   R"("pending":{"revision":8,"since":"T2","attempts":3,"last_error":"no memory"},)"
		   R"("confirm":{"revision":8,"previous_revision":7,"deadline":"T3"},"last_error":null})");
	CHECK(ctl({"policy", "status"}) == 0);
	CHECK(ctl.out == "revision   8\n"
			 "enforced   revision 7 as generation 4 since T1\n"
			 "pending    revision 8 since T2, 3 attempts: no memory\n"
			 "unconfirmed revision 8: revision 7 is restored at T3 unless you run `neuwerkctl "
			 "policy confirm`\n");
}

TEST_CASE("an explanation asks for the packet that was meant")
{
	TestWorld ctl;
	ctl.answer(
		200,
		R"({"verdict":"denied_by_rule","why":"w","allowed":false,"generation":3,"group":"g","rule":"r"})");
	CHECK(ctl({"explain", "--from", "10.0.0.1", "--to", "1.2.3.4", "--proto", "ICMP"}) == 0);
	CHECK(line_of(ctl.requests.back()) ==
	      R"(POST /api/v1/policy/explain {"source":"10.0.0.1","destination":"1.2.3.4","protocol":"icmp",)"
	      R"("source_port":0,"destination_port":0,"icmp_type":8,"icmp_code":0})");
	CHECK(ctl.out.starts_with("icmp 10.0.0.1 -> 1.2.3.4\nDENIED by rule 'r' of group 'g'\n"));
}
