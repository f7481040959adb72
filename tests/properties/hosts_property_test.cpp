// Compares random policies with hosts against a plain model: the DNS answer, the packets, explain and tests.
#include "policy/dns/connection.h"
#include "properties/name_appliance.h"
#include "properties/generate.h"
#include "properties/random.h"
#include "properties/shapes.h"

#include <doctest/doctest.h>

namespace neuwerk::properties {

namespace {

constexpr std::array names_in_use{"a.test",         "www.a.test", "s3-eu.a.test",
				  "auto.eu.a.test", "xa.test",    "b.test"};
// Each entry, with an x for each of these names that it covers.
constexpr std::pair<const char *, const char *> entries[] = {
	{"A.test.", "x-----"},     {"www.a.test", "-x----"},    {"*.a.test", "-xxx--"}, {".a.test", "xxxx--"},
	{"s3-*.a.test", "--x---"}, {"auto.*.a.test", "---x--"}, {".b.test", "-----x"},  {"*", "xxxxxx"}};

// A default is a rule without names and without a port.
struct PlainRule {
	bool allows;
	std::uint16_t port = 0; // 0: any
	unsigned names = 0;     // a bit for each covered name; 0: the rule has no hosts
};

struct PlainPolicy {
	std::string yaml;
	std::vector<PlainRule> rules; // of the client's groups, in order

	[[nodiscard]] bool resolves(unsigned name) const
	{
		bool allows_by_name = false, allows_any_destination = false;
		for (const PlainRule &rule : rules) {
			if (rule.names & name && (rule.allows || !rule.port))
				return rule.allows;
			if (!rule.names && !rule.port)
				return rule.allows || (allows_any_destination && !allows_by_name);
			(rule.names ? allows_by_name : allows_any_destination) |= rule.allows;
		}
		return false;
	}
	// `resolved` is the name of the address, or 0.
	[[nodiscard]] bool passes(unsigned resolved, unsigned server_name, std::uint16_t port) const
	{
		return std::ranges::find_if(rules,
					    [&](const PlainRule &rule) {
						    return (!rule.port || rule.port == port) &&
							   (!rule.names ||
							    (rule.names & server_name &&
							     (!rule.allows || rule.names & resolved)));
					    })
			->allows;
	}
};

const char *action_of(const PlainRule &rule)
{
	return rule.allows ? "allow" : "deny";
}

PlainRule add_rule(Random &random, std::string &yaml)
{
	PlainRule rule{random.chance(60), random.pick<std::uint16_t>({0, 22, 443})};
	std::string list;
	for (std::uint32_t count = random.pick({0U, 1U, 1U, 2U}); count > 0; count--) {
		const auto &[entry, covered] = entries[random.below(std::size(entries))];
		list += text('"', entry, "\",");
		for (std::size_t name = 0; name < names_in_use.size(); name++)
			rule.names |= unsigned{covered[name] == 'x'} << name;
	}
	yaml += text("  {id: r, action: ", action_of(rule), ", match: {",
		     list.empty() ? "" : text("hosts: [", list, "], "),
		     rule.port ? text("proto: [udp, tcp], dst_ports: [", rule.port, ']') : "", "}},\n");
	return rule;
}

PlainPolicy random_hosts_policy(Random &random)
{
	PlainPolicy out{"source_groups:\n", {}};
	for (std::uint32_t group = random.between(1, 4); group > 0; group--) {
		const std::string network =
			random.pick({"10.0.0.0/8", "10.0.0.0/24", "10.0.0.5", "10.0.1.0/24"});
		out.yaml += text("- {id: g", group, ", mode: enforce, sources: {cidrs: [", network,
				 "]}, rules: [\n");
		const std::size_t before = out.rules.size();
		for (std::uint32_t count = random.below(5); count > 0; count--)
			out.rules.push_back(add_rule(random, out.yaml));
		out.yaml += random.chance(70)
				    ? "  ]}\n"
				    : text("  ], default_action: ",
					   action_of(out.rules.emplace_back(PlainRule{random.chance(50)})),
					   "}\n");
		if (network == "10.0.1.0/24")
			out.rules.resize(before);
	}
	out.yaml += text("default_policy: ", action_of(out.rules.emplace_back(PlainRule{random.chance(50)})),
			 "\ntests:\n");
	for (std::size_t name = 0; name < names_in_use.size(); name++)
		out.yaml += text(
			"- {from: 10.0.0.5, to: ", names_in_use[name], ", proto: tcp, dport: 443, expect: ",
			action_of({out.resolves(1U << name) && out.passes(1U << name, 1U << name, 443)}),
			"}\n");
	return out;
}

} // namespace

TEST_CASE("the DNS answer, the packets, explain and tests agree with a plain model of hosts")
{
	constexpr std::uint32_t first_server = 0xc6336400, unknown_server = 0xc63364ff;
	const Address client = ipv4(dataplane::test::client);
	const policy::Surroundings around{{{ipv4(0x0a000000), 8}}, {.checks_server_names = true}};
	NameAppliance appliance;
	for (std::uint32_t round = secure_getenv("NW_SOAK") ? 10'000 : 1000; round > 0; round--) {
		Random random(seed_of_the_run() + round);
		const PlainPolicy plain = random_hosts_policy(random);
		CAPTURE(plain.yaml);
		const model::Policy written = policy::parse(plain.yaml, policy::Syntax::yaml).value();
		const auto compiled = policy::compile(written, around, shape_for(round)).value();
		REQUIRE(std::ranges::all_of(names::run_all_tests(written, compiled),
					    &policy::TestResult::passed));
		const names::NameRules rules(written, {around.internal});
		appliance.enforce(rules, compiled);
		const bool is_shared = round % 3 == 0; // All names have one address.
		for (std::uint32_t index = 0; index < names_in_use.size(); index++) {
			const std::uint32_t bit = 1U << index,
					    server = first_server + (is_shared ? 0 : index);
			const std::string name = names_in_use[index];
			const auto port = random.pick<std::uint16_t>({22, 80, 443});
			CAPTURE(text(name, ':', port));
			REQUIRE(appliance.connects(unknown_server, port, name.c_str()) ==
				(plain.passes(0, 0, port) && plain.passes(0, bit, port)));
			const std::string reply = appliance.dns.resolve(name, ipv4(server), 0, client);
			REQUIRE((names::test::rcode_of(reply) == names::Rcode::ok) == plain.resolves(bit));
			if (!plain.resolves(bit))
				continue;
			REQUIRE(appliance.connects(server, port, name.c_str()) ==
				plain.passes(bit, bit, port));
			const nw_decision explained =
				names::predict(compiled, rules,
					       {{client, ipv4(server), NW_PROTOCOL_TCP, 1, port}, name})
					.decision;
			REQUIRE((explained.verdict == NW_VERDICT_forwarded_in_xdp) ==
				plain.passes(bit, bit, port));
			const std::uint32_t other = random.below(names_in_use.size());
			if (!plain.passes(is_shared ? ~0U : bit, 1U << other, port))
				REQUIRE_FALSE(appliance.connects(server, port, names_in_use[other]));
		}
	}
}

} // namespace neuwerk::properties
