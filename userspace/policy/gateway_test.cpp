// Tests rejects, inbound rules, internal rules, tunnels and NAT groups, from the document to the tables.
#include "abi/gateway.h"
#include "base/address.h"
#include "base/text.h"
#include "policy/model/abi_address.h"
#include "policy/grant_sets.h"
#include "policy/transfer.h"

#include <doctest/doctest.h>

#include <fstream>

using namespace neuwerk;

namespace {

struct Site {
	explicit Site(const std::string &document, std::vector<std::string> nat_groups = {},
		      const policy::SetBindings &bindings = {.now_s = 1'800'000'000})
	    : accepted(policy::accept(document, policy::Syntax::yaml, {})
			       .transform_error([](const Error &error) {
				       FAIL(error.what);
				       return error;
			       })
			       .value()),
	      compiled(policy::compile(accepted.policy,
				       {{{ipv4(0x0a000000), 8}, parse_network("2001:db8:1::/48").value()},
					{},
					std::move(nat_groups)},
				       {}, bindings)
			       .value())
	{
		compiled.write_gateway(gateway);
	}

	[[nodiscard]] std::string failures() const
	{
		std::string all;
		REQUIRE_FALSE(accepted.policy.tests.empty());
		for (const policy::TestResult &result : policy::run_tests(accepted.policy, compiled))
			all += result.passed ? "" : result.what + '\n';
		return all;
	}

	[[nodiscard]] bool warns(std::string_view words) const
	{
		const auto says = [&](const policy::Warning &each) { return each.what.contains(words); };
		return std::ranges::any_of(accepted.warnings, says) ||
		       std::ranges::any_of(policy::gateway_warnings(accepted.policy, compiled), says);
	}

	policy::Accepted accepted;
	policy::CompiledPolicy compiled;
	nw_gateway_policy gateway{};
};

std::string lan_with(std::string_view rules)
{
	return text("source_groups: [{id: lan, mode: enforce, sources: {cidrs: [10.0.0.0/24]}, rules: [",
		    rules, "]}]\n");
}

std::string web_forward(std::string_view target)
{
	return text("inbound: [{id: web, from: [any], proto: tcp, ports: [443], forward_to: '", target,
		    "'}]\n");
}

void check_refusal(const std::string &document, const std::string &words)
{
	const auto accepted = policy::accept(document, policy::Syntax::yaml, {});
	REQUIRE_MESSAGE(!accepted, document);
	CHECK_MESSAGE(accepted.error().what.contains(words), accepted.error().what);
}

} // namespace

TEST_CASE("the policy fixture of feature level 5 passes its tests, and survives storage and normalisation")
{
	std::ifstream file(NW_GATEWAY_POLICY);
	const Site site({std::istreambuf_iterator<char>(file), {}});
	CHECK(site.failures() == "");
	for (const std::string &json : {site.accepted.stored, policy::to_json(site.accepted.policy)})
		CHECK(policy::parse(json, policy::Syntax::json).value() == site.accepted.policy);
	CHECK(site.gateway.flags == (NW_GATEWAY_REJECTS | NW_GATEWAY_TUNNELS | NW_GATEWAY_INBOUND));
	CHECK(site.gateway.forward[0].address_be == htobe32(0x0a000005));
	CHECK(site.gateway.forward[0].port_offset == 8000);
	REQUIRE(site.gateway.internal_count == 2);
	CHECK(format_address(model::from_abi(site.gateway.internal[0].mask)) ==
	      "ffff:ffff:ffff:ffff:ffff:ffff:ff00:0");
	CHECK(format_address(model::from_abi(site.gateway.internal[1].mask)) == "ffff:ffff:ffff::");
	CHECK(site.warns("the rule expired at 2020-01-01"));
	CHECK(site.warns("no packet reaches rule 'nobody'"));
	CHECK(site.compiled.names_alone().rule_name({NW_INBOUND_GROUP, 0}) == "web");
}

TEST_CASE("a policy without gateway features stores and publishes none")
{
	const Site site(lan_with("{id: all, action: allow, match: {}}"));
	CHECK(!site.accepted.stored.contains("\"in"));
	CHECK((site.gateway.flags | site.gateway.internal_count | site.gateway.nat_range_count) == 0);
	CHECK(site.compiled.node_count() == site.compiled.nodes().size());
}

TEST_CASE("an inbound rule that cannot work is refused with the reason")
{
	const std::pair<const char *, const char *> cases[] = {
		{"proto: tcp, ports: [1], forward_to: 10.0.0.5", "write [any]"},
		{"from: [], proto: tcp, ports: [1], forward_to: 10.0.0.5", "write [any]"},
		{"from: ['::/0'], proto: tcp, ports: [1], forward_to: 10.0.0.5", "IPv4 source"},
		{"from: [any], proto: any, ports: [1], forward_to: 10.0.0.5", "only tcp and udp"},
		{"from: [any], proto: tcp, forward_to: 10.0.0.5", "list the ports"},
		{"from: [any], proto: tcp, ports: [0], forward_to: 10.0.0.5", "port 0"},
		{"from: [any], proto: tcp, ports: ['7100:7110'], forward_to: 10.0.0.5", "E_PORT"},
		{"from: [any], proto: tcp, ports: [1, 3], forward_to: '10.0.0.5:80'", "one range"},
		{"from: [any], proto: tcp, ports: [1-2], forward_to: '10.0.0.5:65535'", "above 65535"},
		{"from: [any], proto: tcp, ports: [1], to: [], forward_to: 10.0.0.5", "E_EMPTY"},
		{"from: [any], proto: tcp, ports: [1]", "list the inside hosts"},
		{"from: [any], proto: icmp, to: ['2001:db8::1']", "icmpv6 needs"},
		{"from: [0.0.0.0/0], proto: icmpv6, to: ['2001:db8::1']", "family in common"},
		{"from_sets: [fed], action: reject", "not allow or deny"},
		{"from: [any], action: deny, forward_to: 10.0.0.5", "forwards nothing"},
	};
	for (const auto &[keys, words] : cases)
		check_refusal(text("sets: [{id: fed, feeds: [f]}]\ninbound: [{id: r, ", keys, "}]"), words);
	check_refusal(web_forward("10.0.0.5:80-90"), "give its first port");
	check_refusal(web_forward("[2001:db8::1]:80"), "an IPv6 host needs `to`");
	check_refusal(web_forward("127.0.0.1"), "inside host");
	check_refusal("inbound: [&a {id: a, from: [any], proto: tcp, ports: [1-9], forward_to: 10.0.0.5}, "
		      "{<<: *a, id: b, ports: [5]}]",
		      "inbound[1]: earlier inbound rules match every packet of 'b'");
	check_refusal(lan_with("{id: r, action: allow, match: {internal: true, hosts: [a.test]}}"),
		      "E_INTERNAL");
	check_refusal(lan_with("{id: r, action: allow, match: {internal: 'true'}}"), "true or false");
}

TEST_CASE("a policy takes 1024 inbound rules and no more")
{
	const auto rule = [](int i) {
		return text("- {id: r", i, ", from: [", i % 2 ? "any" : format_address(ipv4(0x21000000 + i)),
			    "], proto: tcp, ports: [", i, "], forward_to: 10.0.0.5}\n");
	};
	std::string document = "inbound:\n";
	for (int i = 1; i <= NW_INBOUND_RULE_LIMIT; i++)
		document += rule(i);
	CHECK(policy::walk_inbound(Site(document).compiled, {ipv4(0x21000400), ipv4(0xcb007101), 6, 1, 1024})
		      .rule == 1023);
	check_refusal(document + rule(2000), "more than 1024");
}

TEST_CASE("rules that can never allow their traffic are warned of")
{
	const auto allowing = [](const char *match) {
		return Site(lan_with(text("{id: r, action: allow, match: {", match, "}}")));
	};
	CHECK(allowing("proto: 132").warns("protocol 132 is always dropped"));
	CHECK(allowing("proto: [udp, esp], dst_ports: [500]").warns("have no ports"));
	CHECK(allowing("internal: true, dst_ips: [192.0.2.1]").warns("internal network"));
	CHECK(Site(web_forward("192.0.2.1")).warns("in no internal network"));
	CHECK_FALSE(allowing("proto: esp").warns(""));
	CHECK_FALSE(Site(web_forward("10.0.0.5")).warns(""));
	const Site named = allowing("proto: esp, hosts: [vpn.example.com]");
	CHECK(named.warns("never allows ESP"));
	CHECK(policy::walk(named.compiled, {ipv4(0x0a000002), ipv4(0xc0000201), 50}, [](auto, auto) {
		      return true;
	      }).rule == NW_NO_RULE);
}

TEST_CASE("failing tests name the reject or the target that they expected")
{
	CHECK(Site(web_forward("10.0.0.5") + R"(tests:
- {from: 10.0.0.2, to: 192.0.2.1, proto: tcp, dport: 443, expect: reject}
- {from: 192.0.2.1, to: 203.0.113.1, proto: tcp, dport: 443, expect: deny}
- {from: 192.0.2.1, to: 203.0.113.1, proto: tcp, dport: 443, expect: allow, forward_to: 10.0.0.6}
)")
		      .failures() ==
	      "expected reject, but it is denied_by_default by default\n"
	      "expected deny, but it is forwarded to 10.0.0.5:443 by inbound/web\n"
	      "expected a forward to 10.0.0.6:443, but it is forwarded to 10.0.0.5:443 by inbound/web\n");
}

TEST_CASE("a comparison finds new tunnels, new forwards, other targets and rejects")
{
	const auto examples = [](const std::string &from, const std::string &to) {
		const auto found = policy::disagree_in_detail(Site(from).compiled, Site(to).compiled, 10);
		CHECK(found.complete);
		return found.examples;
	};
	const std::string all = "{id: all, action: allow, match: {}}";
	const auto tunnel =
		examples(lan_with(all), lan_with(all + ", {id: vpn, action: allow, match: {proto: esp}}"));
	REQUIRE(tunnel.size() == 1);
	CHECK(tunnel[0].query.protocol == 50);
	CHECK(examples(lan_with(all), lan_with("{id: vpn, action: deny, match: {proto: esp}}, " + all))
		      .empty());
	CHECK(examples("default_policy: deny", "default_policy: reject").size() == 1);
	CHECK(examples("default_policy: deny", web_forward("10.0.0.5")).at(0).query.destination_port == 443);
	CHECK(examples(web_forward("10.0.0.5"), web_forward("10.0.0.5:444")).size() == 1);
	CHECK(examples(web_forward("10.0.0.5"), web_forward("10.0.0.5:443")).empty());
	const auto changed =
		policy::compare(Site(web_forward("10.0.0.5")).accepted.policy,
				Site(web_forward("10.0.0.6") + "default_policy: reject").accepted.policy);
	CHECK(changed.rules.changed == std::vector<std::string>{"inbound/web"});
	CHECK(changed.fields.at(0).to == R"("reject")");
	CHECK(changed.fields.at(1).field == "forward_to");
}

TEST_CASE("the first NAT group by priority gives a source or its alias a pool")
{
	const model::KubernetesSource nodes{"east", model::KubernetesKind::nodes};
	const Site site(R"(source_groups:
- {id: wide, priority: 9, mode: enforce, sources: {cidrs: [10.0.0.0/23]}}
- {id: plain, mode: enforce, sources: {cidrs: [10.0.0.0/8]}}
- {id: mail, mode: enforce, sources: {cidrs: [10.0.0.0/24], kubernetes: [{integration: east, node_selector: {}}]}}
)",
			{"wide", "gone", "mail"}, {.members = {{1, {nodes}, {}}}});
	std::string ranges;
	for (const auto [first, last, pool] : std::span(site.gateway.nat_range, site.gateway.nat_range_count))
		ranges += text(format_address(ipv4(first)), '+', last - first, '=', pool, ' ');
	CHECK(ranges == "10.0.0.0+255=3 10.0.1.0+255=1 224.0.16.1+0=3 ");
	CHECK(site.warns("group 'gone'"));
}

TEST_CASE("imported tables keep rejects and tunnels, and those of a release without tunnels are refused")
{
	Site site(lan_with("{id: vpn, action: reject, match: {proto: 50}}"));
	const std::string tables = policy::export_tables(site.compiled);
	policy::import_tables(site.accepted.policy, tables, {}).value().write_gateway(site.gateway);
	CHECK(site.gateway.flags == (NW_GATEWAY_REJECTS | NW_GATEWAY_TUNNELS));
	CHECK_FALSE(
		policy::import_tables(site.accepted.policy, tables.substr(0, tables.rfind("tunnels")), {}));
	const Site forwarding(web_forward("10.0.0.5"));
	CHECK_FALSE(policy::import_tables(forwarding.accepted.policy,
					  policy::export_tables(forwarding.compiled), {}));
}

TEST_CASE("an inbound deny closes later rules of both kinds, and warns where it closes nothing")
{
	const std::string web = "{id: web, from: [any], proto: tcp, ports: [80, 443], forward_to: 10.0.0.5}";
	const Site site(R"(default_policy: reject
inbound:
  - {id: all, action: deny, from: [192.0.2.1, '2001:db8:9::1']}
  - {id: plain, action: deny, from: [192.0.2.2], ports: [80], to: [203.0.113.1]}
  - {id: ping, from: [any], proto: icmpv6, to: ['2001:db8:1::5']}
  - )" + web + R"(
tests:
  - {from: 192.0.2.1, to: 203.0.113.1, proto: tcp, dport: 443, expect: deny, rule: inbound/all}
  - {from: '2001:db8:9::1', to: '2001:db8:1::5', proto: icmpv6, expect: deny, rule: inbound/all}
  - {from: 192.0.2.2, to: 203.0.113.1, proto: tcp, dport: 80, expect: deny, rule: inbound/plain}
  - {from: 192.0.2.2, to: 203.0.113.1, proto: tcp, dport: 443, expect: allow}
)");
	CHECK(site.failures() == "");
	CHECK_FALSE(site.warns(""));
	CHECK(policy::parse(policy::to_json(site.accepted.policy), policy::Syntax::json).value() ==
	      site.accepted.policy);
	CHECK(Site(text("inbound: [", web, ", {id: late, action: deny, from: [any]}]")).warns("move it up"));
	CHECK(Site(text("inbound: [{id: a, action: deny, from: [any], to: [10.0.0.5]}, ", web, ']'))
		      .warns("public address"));
}

TEST_CASE("disabled sets, groups, rules and port forwards match nothing")
{
	const Site site(R"(
sets: [{id: s, enabled: false, entries: [192.0.2.1]}]
source_groups:
  - {id: all, enabled: false, mode: enforce, sources: {cidrs: [10.0.0.0/24]}, default_action: allow}
  - id: lan
    mode: enforce
    sources: {cidrs: [10.0.0.0/24]}
    rules:
      - {id: open, enabled: false, expires: 2099-01-01, action: allow, match: {}}
      - {id: shut, enabled: false, action: deny, match: {}}
      - {id: set, action: allow, match: {dst_sets: [s]}}
      - {id: web, enabled: true, action: allow, match: {proto: tcp, dst_ports: [80]}}
inbound:
  - {id: old, enabled: false, from: [any], proto: tcp, ports: [22], forward_to: 10.0.0.5}
  - {id: new, from: [any], proto: tcp, ports: [22], forward_to: 10.0.0.6}
tests:
  - {from: 10.0.0.2, to: 192.0.2.1, proto: tcp, dport: 25, expect: deny}
  - {from: 10.0.0.2, to: 192.0.2.1, proto: tcp, dport: 80, expect: allow, rule: web}
  - {from: 192.0.2.9, to: 203.0.113.1, proto: tcp, dport: 22, expect: allow, forward_to: 10.0.0.6}
)");
	CHECK(site.failures() == "");
	CHECK(policy::parse(policy::to_json(site.accepted.policy), policy::Syntax::json).value() ==
	      site.accepted.policy);
}
