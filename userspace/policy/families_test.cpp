// Tests policy documents that use IPv6.
#include "abi/verdict.h"
#include "base/address.h"
#include "base/text.h"
#include "policy/grant_sets.h"

#include <doctest/doctest.h>

using namespace neuwerk;

namespace {

constexpr std::uint8_t icmp = 1, tcp = 6, udp = 17, icmpv6 = 58;
constexpr const char *dual = "10.0.0.0/8, 'fd00::/64'", *client = "fd00::2",
		     *server = "2001:db8::198.51.100.10";

Result<policy::Accepted> accepted(std::string_view sources, std::string_view rules,
				  std::string_view more = "")
{
	return policy::accept(
		text("{default_policy: deny, source_groups: [{id: g, mode: enforce, sources: {cidrs: [",
		     sources, "]}, rules: [", rules, "]}]", more, '}'),
		policy::Syntax::yaml, {});
}

struct Evaluator {
	Evaluator(std::string_view sources, std::string_view rules,
		  const policy::Surroundings &surroundings = {})
	    : document(accepted(sources, rules).value().policy),
	      compiled(policy::compile(document, surroundings, {}).value())
	{
	}

	// With every name answered. `service` is a port, or a type.
	[[nodiscard]] int verdict(const char *from, const char *to, std::uint8_t protocol = tcp,
				  std::uint16_t service = 443) const
	{
		const model::Packet packet{
			parse_address(from).value(),       parse_address(to).value(), protocol, 1, service,
			static_cast<std::uint8_t>(service)};
		return policy::walk(compiled, packet, [](auto, auto) { return true; }).verdict;
	}

	model::Policy document;
	policy::CompiledPolicy compiled;
};

} // namespace

TEST_CASE("an IPv6 address is never taken for the IPv4 address that it ends in")
{
	const char *rule = "{id: r, action: allow, match: {dst_cidrs: [198.51.100.10, 0.0.0.0/0]}}";
	CHECK(Evaluator("0.0.0.0/0", rule).verdict("fd00::10.0.0.2", server) ==
	      NW_VERDICT_dropped_external_source);
	const Evaluator both(dual, rule);
	CHECK(both.verdict("10.0.0.2", "198.51.100.10") == NW_VERDICT_forwarded_in_xdp);
	CHECK(both.verdict(client, server) == NW_VERDICT_denied_by_default);
	CHECK(both.verdict("10.0.0.2", server) == NW_VERDICT_dropped_martian);
	CHECK(both.verdict("240.0.0.1", "240.0.0.0") == NW_VERDICT_dropped_martian);
}

TEST_CASE("a rule that no packet of its group's family fits allows nothing, and is named")
{
	const char *to_ipv6 = "{id: r, action: allow, match: {dst_cidrs: ['::/0']}}";
	CHECK(Evaluator("10.0.0.0/8", to_ipv6).verdict("10.0.0.2", "198.51.100.10") ==
	      NW_VERDICT_denied_by_default);
	const policy::Surroundings inside{{parse_network("fd00::/8").value()}};
	for (const Evaluator &evaluator :
	     {Evaluator("10.0.0.0/8", to_ipv6), Evaluator("10.0.0.0/8", to_ipv6, inside),
	      Evaluator("'fd00::/64'", "{id: r, action: allow, match: {dst_ips: [192.0.2.1]}}"),
	      Evaluator("'fd00::/64'", "{id: r, action: allow, match: {proto: icmp, icmp_types: [8]}}")})
		CHECK(policy::unreached(evaluator.document, evaluator.compiled).size() == 1);
}

TEST_CASE("the types of a rule are those of ICMPv6 only where it says so")
{
	const Evaluator evaluator(dual, "{id: a, action: allow, match: {proto: ICMPv6, icmp_types: [128]}}, "
					"{id: b, action: allow, match: {icmp_types: [8]}}");
	CHECK(evaluator.verdict(client, server, icmpv6, 128) == NW_VERDICT_forwarded_in_xdp);
	CHECK(evaluator.verdict(client, server, icmpv6, 8) == NW_VERDICT_denied_by_default);
	CHECK(evaluator.verdict(client, server, icmp, 8) == NW_VERDICT_dropped_protocol);
	CHECK(Evaluator(dual, "{id: a, action: deny, match: {proto: icmpv6}}")
		      .verdict(client, server, icmpv6, 128) == NW_VERDICT_denied_by_rule);
}

TEST_CASE("names open addresses, and resolvers are closed, in both families")
{
	const Evaluator names(dual, "{id: a, action: allow, match: {dns_hostname: '^a$'}}, "
				    "{id: b, action: allow, match_dns_binding: strict, match: {dns_hostname: "
				    "'^b$', proto: tcp}}");
	CHECK(names.verdict("10.0.0.2", "198.51.100.10") == NW_VERDICT_forwarded_in_xdp);
	CHECK(names.verdict(client, server) == NW_VERDICT_forwarded_in_xdp);
	policy::Surroundings closed;
	closed.resolvers.closes_dns = true;
	closed.resolvers.closed_doh = {parse_network("2001:db8:53::/48").value()};
	const char *all = "{id: r, action: allow, match: {}}";
	CHECK(Evaluator(dual, all, closed).verdict(client, server, udp, 53) ==
	      NW_VERDICT_dropped_other_resolver);
	CHECK(Evaluator(dual, all, closed).verdict(client, "2001:db8:53::1") ==
	      NW_VERDICT_dropped_other_resolver);
	CHECK(Evaluator(dual, all, closed).verdict(client, server) == NW_VERDICT_forwarded_in_xdp);
	CHECK(Evaluator("10.0.0.0/8", all, closed).verdict("10.0.0.2", "198.51.100.10") ==
	      NW_VERDICT_forwarded_in_xdp);
}

TEST_CASE("a difference in IPv6 is shown by a realistic packet")
{
	const Evaluator from("'fd00::/64'", ""),
		to("'fd00::/64'", "{id: r, action: allow, match: {dst_cidrs: ['2001:db8:4::/48']}}");
	const model::Packet shown = policy::disagree(from.compiled, to.compiled, 10).examples.at(0).query;
	CHECK(text(format_address(shown.source), ' ', format_address(shown.destination), ' ',
		   shown.protocol) == "fd00::1 2001:db8:4::1 6");
}

TEST_CASE("mistakes with IPv6 are reported")
{
	const auto refusal = [](std::string_view sources, std::string_view more = "") {
		const auto read = accepted(sources, "", more);
		return read ? std::string() : read.error().what;
	};
	CHECK(refusal("'fd00::/129'").contains("a number from 0 to 128"));
	for (const char *slip : {"'::ffff:10.0.0.0/104'", "'fd00:::1'", "'fe80::1%eth0'", "'[fd00::1]'"})
		CHECK(refusal(slip).starts_with("E_IP"));
	CHECK(refusal(dual, ", tests: [{from: 10.0.0.2, to: 'fd00::1', proto: icmpv6, expect: deny}]")
		      .contains("two families"));
	CHECK(accepted("'FD00::1/64'", "").value().warnings.at(0).what.contains("whole network fd00::/64"));
	const char *half = "{id: r, action: deny, match: {dst_cidrs: [0.0.0.0/0]}}";
	CHECK(accepted(dual, half).value().warnings.at(0).what.contains("add ::/0"));
	CHECK(accepted("10.0.0.0/8", half).value().warnings.empty());
}

TEST_CASE("prefixes that the maps have no room for are refused")
{
	std::string hosts = "'fd00::'";
	for (int host = 2; host < 400; host += 2)
		hosts += text(", 'fd00::", host, '\'');
	const model::Policy many = accepted(hosts, "").value().policy;
	CHECK(policy::compile(many, {}, {.nodes = 200}).value().nodes().size() <= 200);
	for (const std::uint32_t nodes : {20, 65})
		CHECK(policy::compile(many, {}, {.nodes = nodes})
			      .error()
			      .what.contains(text("more than ", nodes, " nodes")));
}
