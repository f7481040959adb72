// Checks which rules come from findings, where they go, and that they open nothing else.
#include "features/suggest/findings.h"
#include "features/suggest/proposal.h"

#include "base/address.h"
#include "base/text.h"

#include <doctest/doctest.h>

namespace neuwerk::suggest {

namespace {

using Findings = std::vector<observe::Finding>;
using Lines = std::vector<std::string>;

Result<Evaluator> load_for_test(const std::string &document)
{
	return policy::parse(document, policy::Syntax::yaml, model::Action::deny, policy::Writer::person)
		.transform([](const model::Policy &read) {
			return Evaluator{
				read,
				policy::compile(read, {{parse_network("10.0.0.0/8").value()}}, {}).value()};
		});
}

std::string apps(std::string_view mode, std::string_view rules = "[]")
{
	return text(
		"# Our policy\nsource_groups:\n  - id: apps\n    mode: ", mode,
		"\n    sources: {cidrs: [10.0.0.0/24, 'fd00::/64']}\n    default_action: deny\n    rules: ",
		rules, '\n');
}

observe::Finding lookup(const std::string &name)
{
	return {.type = "dns_deny",
		.source_group = "apps",
		.hostname = name,
		.query_type = 1,
		.count = 1,
		.sample_src_ips = {"10.0.0.2"},
		.audited = true,
		.resolved_ip = "192.0.2.1"};
}

observe::Finding packet(const std::string &name, std::uint32_t port, const std::string &address = "192.0.2.1",
			const std::string &client = "10.0.0.2")
{
	return {.type = "l4_deny",
		.source_group = "apps",
		.dst_ip = address,
		.fqdn = name,
		.dst_port = port,
		.proto = 6,
		.count = 1,
		.sample_src_ips = {client},
		.audited = true,
		.fqdn_resolved_by = {client}};
}

struct Outcome {
	Outcome(const std::string &source, const Findings &findings, const Options &options = {})
	{
		const Evaluator current = load_for_test(source).value();
		plan = plan_from_findings(current, findings, options, [](const Address &) { return false; });
		const auto written = write_proposal(source, current, plan, load_for_test);
		proposal = written ? *written : Proposal{.notes = {written.error().what}};
		CHECK(!mentions("cannot allow"));
	}

	[[nodiscard]] bool allows(const std::string &name, std::uint16_t port,
				  const char *client = "10.0.0.2") const
	{
		return load_for_test(proposal.document)
			.value()
			.allows({{parse_address(client).value(), ipv4(0xc0000201), 6, 50000, port}, name});
	}
	[[nodiscard]] bool mentions(std::string_view words) const
	{
		std::string all;
		for (const auto &notes : {plan.notes, proposal.notes})
			for (const std::string &note : notes)
				all += note;
		for (const auto &[skipped, count] : plan.skipped)
			all += skipped.reason;
		return all.contains(words);
	}

	Plan plan;
	Proposal proposal;
};

} // namespace

TEST_CASE("a group with any_resolver learns server names, and uses them for SSH to the same address")
{
	observe::Finding hello = packet("", 443);
	hello.type = "tls_deny";
	hello.fqdn.reset();
	hello.sni = "git.example.com";
	const Findings findings{hello, packet("", 22), packet("", 5432, "192.0.2.2")};
	const Outcome outcome(apps("audit") + "    any_resolver: true\n", findings);
	REQUIRE(outcome.plan.rules.size() == 2);
	CHECK(outcome.plan.rules[0].id == "git.example.com-tcp-22-443");
	CHECK(outcome.plan.rules[1].id == "192.0.2.2-tcp-5432");
	CHECK(Outcome(apps("audit"), findings).mentions("did not resolve this TLS server name"));
}

TEST_CASE("a rule has a hostname only if the client itself has resolved it")
{
	const auto rule_for = [](const Findings &findings) {
		return Outcome(apps("audit"), findings).plan.rules.at(0).id;
	};
	observe::Finding mail = packet("casino.test", 25, "192.0.2.1", "10.0.0.3");
	CHECK(rule_for({lookup("casino.test"), mail}) == "casino.test-tcp-25");
	mail.fqdn_resolved_by.clear();
	CHECK(rule_for({lookup("casino.test"), mail}) == "192.0.2.1-tcp-25");
	observe::Finding on_another_node = lookup("casino.test");
	on_another_node.sample_src_ips = {"10.0.0.3"};
	CHECK(rule_for({on_another_node, mail}) == "casino.test-tcp-25");
}

TEST_CASE("a name that gets a rule is not also listed for its queries without an address")
{
	observe::Finding empty = lookup("a.example");
	empty.resolved_ip.clear();
	CHECK(Outcome(apps("audit"), {empty}).mentions("led to no address"));
	empty.audited = false;
	observe::Finding txt = empty;
	txt.query_type = 16;
	const Outcome outcome(apps("enforce"), {empty, txt}, {.includes_denied = true});
	CHECK((outcome.allows("a.example", 443) && outcome.plan.skipped.empty()));
}

TEST_CASE("no rule is proposed in a disabled group")
{
	const Outcome outcome("source_groups:\n"
			      "- {id: old, enabled: false, mode: enforce, sources: {cidrs: [10.0.0.0/25]}}\n"
			      "- {id: apps, mode: enforce, sources: {cidrs: [10.0.0.0/24]}}\n",
			      {packet("", 22)});
	CHECK(outcome.allows("", 22));
}

TEST_CASE("names share a rule only if they use the same ports, and a second run adds nothing")
{
	const Findings findings{lookup("a.shop.test"),
				packet("a.shop.test", 443),
				lookup("b.shop.test"),
				packet("b.shop.test", 443),
				lookup("git.shop.test"),
				packet("git.shop.test", 22),
				packet("", 5432, "2001:db8::1", "fd00::2"),
				lookup("idle.test")};
	const Outcome first(apps("audit"), findings);
	CHECK(first.proposal.lines == std::vector<std::size_t>{8, 9, 10});
	CHECK(first.proposal.rules.at(1) == "{id: shop.test-tcp-443, action: allow, match: {hosts: "
					    "[a.shop.test, b.shop.test], proto: tcp, dst_ports: [443]}}");
	CHECK(first.proposal.tests.size() == 4);
	CHECK(first.proposal.document.starts_with("# Our policy\n"));
	CHECK(first.allows("git.shop.test", 22));
	for (const char *closed : {"git.shop.test", "c.shop.test", "idle.test", ""})
		CHECK(!first.allows(closed, 443));
	CHECK(Outcome(first.proposal.document, findings).proposal.document == first.proposal.document);
}

TEST_CASE("a policy without groups gets its first rule, in every layout")
{
	for (const char *document : {"default_policy: deny\n", "---\nsource_groups: []\n",
				     "---\n{default_policy: deny, source_groups: []}\n"}) {
		const Outcome outcome(document, {packet("", 22)}, {"", true, true});
		CHECK(outcome.allows("", 22));
		CHECK(!outcome.proposal.document.contains("dns_order"));
	}
}

TEST_CASE("without traffic the document stays as it is")
{
	CHECK(Outcome(apps("audit"), {}).proposal.document == apps("audit"));
}

TEST_CASE("a client cannot write a wildcard, YAML or a port scan into the policy")
{
	Findings findings;
	for (const char *name : {"*.shop.test", "*", ".shop.test", "a], x: [b", ""})
		findings.insert(findings.end(), {lookup(name), packet(name, 443)});
	findings.push_back(packet("resolved-by-another-group.test", 443));
	for (std::uint32_t port = 1; port <= port_limit_count + 1; port++)
		findings.push_back(packet("", port, "192.0.2.9"));
	const Outcome outcome(apps("audit"), findings);
	CHECK(outcome.proposal.rules == Lines{"{id: 192.0.2.1-tcp-443, action: allow, match: {dst_ips: "
					      "[192.0.2.1], proto: tcp, dst_ports: [443]}}"});
	CHECK(outcome.mentions("a scan"));
}

TEST_CASE("a name whose connection an address rule allows still resolves in enforce mode")
{
	const Outcome outcome(apps("audit", "[{id: db, action: allow, match: {dst_ips: [192.0.2.1], proto: "
					    "tcp, dst_ports: [5432]}}]"),
			      {lookup("db.test")});
	CHECK(outcome.allows("db.test", 5432));
	CHECK(!outcome.allows("db.test", 443));
	CHECK(!load_for_test(outcome.proposal.document)
		       .value()
		       .allows({{ipv4(0x0a000002), ipv4(0xc0000202), 6, 50000, 5432}, "db.test"}));
}

TEST_CASE("an enforced denial becomes a rule only on request, and goes before every rule that denies it")
{
	const std::string source =
		apps("enforce", "[{id: name, priority: 9, action: deny, match: {hosts: [.ads.test]}}, "
				"{id: net, priority: 0, action: deny, match: {dst_cidrs: [192.0.2.0/24]}}]");
	Findings findings{lookup("a.ads.test")};
	findings[0].audited = false;
	CHECK(Outcome(apps("enforce"), findings).mentions("--denied"));
	CHECK(Outcome(apps("enforce", "[{id: rest, action: deny, match: {}}]"), findings,
		      {.includes_denied = true})
		      .allows("a.ads.test", 443));
	CHECK(Outcome(source, findings, {.includes_denied = true}).plan.rules.empty());
	for (const bool is_for_client : {false, true}) {
		const Outcome outcome(source, findings, {"", true, true, is_for_client});
		CHECK(outcome.mentions("exception"));
		CHECK(outcome.allows("a.ads.test", 443));
		CHECK(!outcome.allows("b.ads.test", 443));
		CHECK(outcome.allows("a.ads.test", 443, "10.0.0.3") != is_for_client);
	}
}

TEST_CASE("a name that was denied on the explicit proxy port gets the requested ports")
{
	Findings findings{lookup("git.test")};
	findings[0].audited = false;
	findings[0].resolved_ip.clear();
	findings[0].sample_ports = {8443, 22};
	for (const char *rules : {"[]", "[{id: web, action: allow, match: {proto: tcp, dst_ports: [80]}}, "
					"{id: name, action: allow, match: {hosts: [other.test]}}]"}) {
		const Outcome outcome(apps("enforce", rules), findings, {.includes_denied = true});
		CHECK(outcome.allows("git.test", 8443));
		CHECK(outcome.allows("git.test", 22));
		CHECK(!outcome.allows("git.test", 443));
		CHECK(!outcome.mentions("assumes"));
	}
}

TEST_CASE("after a rule for one client, a rule for its whole group goes into the group that it came from")
{
	const std::string office =
		"source_groups:\n  - {id: apps, mode: enforce, sources: {cidrs: [10.0.0.0/24]}}\n";
	const std::string first = Outcome(office, {packet("", 22)}, {"", true, true, true}).proposal.document;
	for (const bool is_for_client : {false, true}) {
		const Outcome second(first, {packet("", 25)}, {"", true, true, is_for_client});
		CHECK(second.plan.rules.at(0).group == (is_for_client ? "client-10.0.0.2" : "apps"));
		CHECK(second.allows("", 25));
		CHECK(second.allows("", 25, "10.0.0.3") != is_for_client);
	}
}

TEST_CASE("a list that an anchor shares does not give the new rule to another group")
{
	const Outcome outcome(
		apps("audit", "&shared [{id: ntp, action: allow, match: {proto: udp, dst_ports: [123]}}]") +
			"  - {id: guests, mode: enforce, sources: {cidrs: [10.1.0.0/24]}, rules: *shared}\n",
		{packet("", 22)});
	CHECK(outcome.allows("", 22));
	CHECK(!outcome.allows("", 22, "10.1.0.2"));
	CHECK(outcome.mentions("without its comments"));
}

TEST_CASE("an insertion that would reorder the existing rules is refused")
{
	CHECK(Outcome(apps("audit", "[{id: a, action: deny, match: {dst_ports: [22]}}, {id: b, priority: 0, "
				    "action: allow, match: {}}]"),
		      {packet("", 22)}, {.includes_denied = true})
		      .mentions("reorder"));
}

TEST_CASE("a client without a group gets one, and internal traffic gets no rule")
{
	const Outcome outcome(
		"default_policy: deny\n",
		{packet("", 22), packet("", 80, "192.0.2.1", "10.0.0.3"), packet("", 22, "10.9.0.1")});
	CHECK(outcome.allows("", 22));
	CHECK(!outcome.allows("", 80));
	CHECK(outcome.mentions("both internal"));
}

TEST_CASE("a new rule does not stop the names of unaudited web traffic from resolving")
{
	const auto with_open_port = [](int port) {
		return Outcome(
			apps("audit", text("[{id: open, action: allow, match: {dst_ports: [", port, "]}}]")) +
				"dns_order: packet\n",
			{packet("git.test", 22)});
	};
	CHECK(with_open_port(443).allows("any.test", 443));
	CHECK(with_open_port(443).allows("git.test", 22));
	CHECK(with_open_port(123).mentions("stop resolving"));
}

TEST_CASE("a deny rule of an audited group gets no exception by default")
{
	const std::string source = apps("audit", "[{id: no-mail, action: deny, match: {dst_ports: [25]}}]");
	CHECK(!Outcome(source, {packet("", 25)}).allows("", 25));
	CHECK(Outcome(source, {packet("", 25)}, {.includes_denied = true}).allows("", 25));
}

TEST_CASE("many siblings are offered as a wildcard, but not on a public suffix or before a deny rule")
{
	Findings findings;
	for (const char *parent : {"cdn.example.com", "github.io", "co.uk"})
		for (const char label : std::string_view("abcde"))
			findings.insert(findings.end(), {lookup(text(label, '.', parent)),
							 packet(text(label, '.', parent), 443)});
	const Outcome exact(apps("audit"), findings), wide(apps("audit"), findings, {.uses_wildcards = true});
	CHECK(exact.mentions("*.cdn.example.com could replace 5 names"));
	CHECK(!exact.allows("f.cdn.example.com", 443));
	CHECK(wide.allows("f.cdn.example.com", 443));
	for (const char *closed : {"f.github.io", "f.co.uk", "f.example.com"})
		CHECK(!wide.allows(closed, 443));
	CHECK(!Outcome(apps("audit", "[{id: web, action: deny, match: {dst_ports: [443]}}]"), findings,
		       {.includes_denied = true})
		       .mentions("--wildcards"));
	findings.emplace_back(lookup("evil.cdn.example.com")).rule = model::threat_rule_id;
	CHECK(!Outcome(apps("audit"), findings).mentions("--wildcards"));
}

TEST_CASE("a preset is offered for its hosts, and replaces them on request")
{
	Findings findings{lookup("pypi.org"), packet("pypi.org", 443), lookup("github.com"),
			  packet("github.com", 22)};
	const Outcome offered(apps("audit"), findings, {.presets = Presets::offered});
	CHECK(offered.mentions("Group apps uses pypi.org, which belongs to the preset @pypi"));
	CHECK(!offered.mentions("@github"));
	CHECK(!offered.allows("files.pythonhosted.org", 443));
	CHECK(!Outcome(apps("audit"), findings).mentions("@pypi"));
	for (const auto &[name, port] :
	     {std::pair{"deb.debian.org", 80}, {"archive.ubuntu.com", 443}, {"motd.ubuntu.com", 443}})
		findings.insert(findings.end(), {lookup(name), packet(name, port)});
	const Outcome used(apps("audit"), findings, {.presets = Presets::used});
	REQUIRE(used.proposal.rules.size() == 4);
	CHECK(used.proposal.rules[0] ==
	      R"({id: "apt-2-tcp-80-443", action: allow, match: {hosts: ["@apt-2"], proto: tcp, dst_ports: [80, 443]}})");
	CHECK(used.mentions("@pypi stands for pypi.org, files.pythonhosted.org."));
	CHECK(used.allows("files.pythonhosted.org", 443));
	CHECK(used.allows("motd.ubuntu.com", 443));
	CHECK(!used.allows("files.pythonhosted.org", 80));
	CHECK(!used.allows("api.github.com", 22));
}

TEST_CASE("no preset is suggested for a shared host alone, before a deny rule, or with a threat")
{
	const Options options{.includes_denied = true, .presets = Presets::used};
	Findings findings{lookup("storage.googleapis.com"), packet("storage.googleapis.com", 443)};
	CHECK(!Outcome(apps("audit"), findings, options).mentions("@go"));
	findings.insert(findings.end(), {lookup("proxy.golang.org"), packet("proxy.golang.org", 443)});
	const Outcome both(apps("audit"), findings, options);
	CHECK(both.plan.rules.size() == 1);
	CHECK(both.allows("sum.golang.org", 443));
	const Outcome before_deny(apps("audit", "[{id: web, action: deny, match: {dst_ports: [443]}}]"),
				  findings, options);
	CHECK(before_deny.allows("proxy.golang.org", 443));
	CHECK(!before_deny.allows("sum.golang.org", 443));
	findings.emplace_back(lookup("sum.golang.org")).rule = model::threat_rule_id;
	CHECK(!Outcome(apps("audit"), findings, options).allows("sum.golang.org", 443));
}

TEST_CASE("unrelated owners do not share a rule")
{
	Findings findings{packet("", 443, "192.0.2.7"), packet("", 443, "192.0.2.8")};
	for (const char *name : {"one.co.uk", "www.one.co.uk", "two.co.uk", "a.github.io", "b.github.io"})
		findings.insert(findings.end(), {lookup(name), packet(name, 443)});
	CHECK(Outcome(apps("audit"), findings).plan.rules.size() == 6);
}

} // namespace neuwerk::suggest
