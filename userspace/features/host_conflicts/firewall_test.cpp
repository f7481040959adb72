// Tests the reading of rulesets as nft prints them.
#include "features/host_conflicts/firewall.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

namespace {

bool drops(const std::string &rule, const InputTraffic &traffic, const std::string &policy = "drop")
{
	const std::string ruleset =
		"table inet filter {\n\tchain input {\n\t\ttype filter hook input priority filter; policy " +
		policy + ";\n\t\tiif \"lo\" accept\n\t\tct state established,related counter accept\n\t\t" +
		rule +
		"\n\t}\n\tchain forward {\n\t\ttype filter hook forward priority filter; policy "
		"drop;\n\t\tiifname \"eth1\" accept\n\t}\n}\n";
	return tables_that_drop(ruleset, traffic, false) == std::vector<std::string>{"inet filter"};
}

} // namespace

TEST_CASE("a firewall that drops input by default needs a rule for the port or the interface")
{
	const InputTraffic dns{"eth1", "udp", 53}, intercepted{"eth1", "tcp"};
	for (const std::string rule :
	     {"", "tcp dport 53 accept", "udp dport 5353 accept", "iifname \"eth0\" udp dport 53 accept",
	      "iifname \"eth1\" icmp type echo-request accept", "udp dport 53 drop comment \"accept\""})
		CHECK_MESSAGE(drops(rule, dns), rule);
	for (const std::string rule :
	     {"udp dport 53 counter accept", "meta l4proto { tcp, udp } th dport { 22, 53 } accept",
	      "udp dport 1-1023 accept"})
		CHECK_MESSAGE((!drops(rule, dns) && drops(rule, intercepted)), rule);
	for (const std::string rule :
	     {"iifname \"eth*\" accept", "iif { \"eth1\", \"eth2\" } accept", "ip saddr 10.0.0.0/8 accept"})
		CHECK_MESSAGE((!drops(rule, dns) && !drops(rule, intercepted)), rule);
	CHECK(!drops("tcp dport 22 drop", dns, "accept"));
	CHECK(drops("reject with icmpx admin-prohibited", dns, "accept"));
}

} // namespace neuwerk::daemon
