// Compares the need for an address with the verdicts that the compiled policy gives to several addresses.
#include "policy/dns/connection.h"

#include "abi/verdict.h"
#include "base/address.h"
#include "base/text.h"

#include <doctest/doctest.h>

#include <random>

namespace neuwerk::names {

namespace {

struct AddressCase {
	explicit AddressCase(const std::string &rules, const char *rest = "mode: enforce",
			     const char *fallback = "deny")
	    : written(policy::parse(text("default_policy: ", fallback,
					 "\nsource_groups: [{id: apps, sources: {cidrs: [10.0.0.0/24, "
					 "'fd00::/64']}, ",
					 rest, ", rules: [", rules, "]}]"),
				    policy::Syntax::yaml)
			      .value())
	{
	}

	[[nodiscard]] bool needs_address(const char *client = "10.0.0.2") const
	{
		return rules.needs_address(parse_address(client).value(), "a.test", 80);
	}
	[[nodiscard]] bool allows(const char *server) const
	{
		const model::Packet packet{ipv4(0x0a000002), parse_address(server).value(), 6, 40000, 80};
		return predict(compiled, rules, {packet, "a.test"}).decision.verdict ==
		       NW_VERDICT_forwarded_in_xdp;
	}

	model::Policy written;
	policy::CompiledPolicy compiled = policy::compile(written, {}, {}).value();
	NameRules rules{written, compiled};
};

std::string rule_text(std::string_view action, std::string_view match)
{
	static int count = 0;
	return text("{id: r", count++, ", action: ", action, ", match: {", match, "}},");
}

} // namespace

// Squid resolves a name only when it reaches a `dst` ACL.
TEST_CASE("only an address rule that the connection can reach needs the address")
{
	const std::string name = rule_text("allow", "hosts: [a.test]"),
			  address = rule_text("deny", "dst_ips: [192.0.2.1]");
	CHECK_FALSE(AddressCase(name).needs_address());
	CHECK(AddressCase(address + name).needs_address());
	CHECK_FALSE(AddressCase(name + address).needs_address());
	CHECK_FALSE(AddressCase(address + name).needs_address("fd00::2"));
	CHECK(AddressCase(rule_text("deny", "dst_cidrs: ['2001:db8::/32']") + name).needs_address("fd00::2"));
	CHECK_FALSE(AddressCase(address + name, "mode: audit").needs_address());
	CHECK_FALSE(AddressCase(rule_text("deny", "dst_ips: [192.0.2.1], dst_ports: [22]") + name)
			    .needs_address());
	CHECK_FALSE(AddressCase(rule_text("allow", "dst_ips: [192.0.2.1]") + name).needs_address());
	CHECK(AddressCase(rule_text("allow", "dst_ips: [192.0.2.1]")).needs_address());
}

TEST_CASE("where no address is needed, all addresses get the same verdict")
{
	static constexpr const char *destinations[] = {
		"", "", "dst_ips: [192.0.2.1],", "dst_cidrs: [192.0.2.0/24],", "dst_cidrs: [0.0.0.0/0],"};
	static constexpr const char *hosts[] = {"", "", "hosts: [a.test],", "hosts: [b.test],"};
	static constexpr const char *services[] = {"proto: tcp", "proto: udp", "dst_ports: [80]",
						   "dst_ports: [22]", "src_ports: [1]"};
	static constexpr const char *groups[] = {"mode: enforce", "mode: audit",
						 "mode: enforce, default_action: deny",
						 "mode: enforce, default_action: allow"};
	static constexpr const char *actions[] = {"allow", "deny"};
	std::mt19937 random(1); // NOLINT(cert-msc32-c,cert-msc51-cpp): a failure must repeat
	const auto pick = [&](const auto &choices) { return choices[random() % std::size(choices)]; };
	int differing_count = 0;
	for (int round = 0; round < 300; round++) {
		std::string rules;
		for (int count = 0; count < 4; count++)
			rules += rule_text(pick(actions),
					   text(pick(destinations), pick(hosts), pick(services)));
		const AddressCase each(rules, pick(groups), pick(actions));
		const bool differs = each.allows("192.0.2.1") != each.allows("33.0.0.1") ||
				     each.allows("192.0.2.2") != each.allows("33.0.0.1");
		differing_count += differs ? 1 : 0;
		CHECK_MESSAGE((each.needs_address() || !differs), rules);
	}
	CHECK(differing_count > 20);
}

} // namespace neuwerk::names
