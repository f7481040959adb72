// Tests dataplane.snat, dataplane.nat and dataplane.admission.
#include "controller/config/config.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

std::string file_with_nat(const std::string &keys)
{
	return "version: 1\nbootstrap: {data_interface: eth1}\ndataplane: {" + keys + "}\n";
}

std::string nat_error(const std::string &keys)
{
	const auto config = parse_config(file_with_nat(keys));
	return config ? "accepted" : config.error().what;
}

} // namespace

TEST_CASE("fair shares are on by default, and nothing else is limited")
{
	const auto config = parse_config(file_with_nat("admission: {max_pending_tls_flows: 2048}"));
	REQUIRE(config);
	CHECK(config->dataplane.admission.has_fair_shares == 1);
	CHECK(config->dataplane.admission.flows == 0);
	CHECK_FALSE(config->dataplane.nat.is_endpoint_independent);
	REQUIRE(config->warnings.size() == 1);
	CHECK(config->warnings[0].starts_with("dataplane.admission.max_pending_tls_flows has no effect"));
}

TEST_CASE("every NAT and admission key is read, also from the output of config explain")
{
	const std::string file = file_with_nat(
		"snat: [1.0.0.2, 1.0.0.1], nat: {ports: 20000-29999, mapping: endpoint_independent, "
		"groups: {mail: [1.0.0.5, 1.0.0.1], 'a.b: {c': 1.0.0.6}, inbound_addresses: [1.0.0.7]}, "
		"admission: {fair_shares: false, max_active_flows: 1, max_active_nat_entries: 2, "
		"max_active_flows_per_source_group: 3, max_active_flows_per_source: 4, max_ports_per_source: "
		"5, "
		"max_new_flows_per_second_per_source: 6, max_new_flows_per_second_per_source_group: 7}");
	for (const std::string &yaml : {file, explain_config(file).value()}) {
		const Config config = parse_config(yaml).value();
		const NatConfig &nat = config.dataplane.nat;
		const nw_admission_limits &limits = config.dataplane.admission;
		CHECK(config.policy.nat_groups == std::vector<std::string>{"a.b: {c", "mail"});
		CHECK(nat.groups.at(1).addresses == std::vector{ipv4(0x01000005), ipv4(0x01000001)});
		CHECK(configured_external_addresses(config.dataplane) ==
		      std::vector{ipv4(0x01000002), ipv4(0x01000001), ipv4(0x01000006), ipv4(0x01000005),
				  ipv4(0x01000007)});
		CHECK(text(nat.first_port, ' ', nat.last_port) == "20000 29999");
		CHECK(nat.is_endpoint_independent);
		CHECK(text(limits.has_fair_shares, limits.flows, limits.translated_flows,
			   limits.flows_per_group, limits.flows_per_source, limits.ports_per_source,
			   limits.new_flows_per_source_s, limits.new_flows_per_group_s) == "01234567");
	}
}

TEST_CASE("a wrong NAT or admission value is refused with its key")
{
	const std::string eight = "[1.0.0.1, 1.0.0.2, 1.0.0.3, 1.0.0.4, 1.0.0.5, 1.0.0.6, 1.0.0.7, 1.0.0.8]";
	std::string many_groups;
	for (int i = 0; i < 63; i++)
		many_groups += text('g', i, ": 1.0.0.1, ");
	const std::pair<std::string, std::string> cases[] = {
		{"snat: []", "dataplane.snat: the list is empty"},
		{"snat: [auto, 1.0.0.1]", "dataplane.snat: a list holds only addresses"},
		{"snat: [1.0.0.1, none]", "dataplane.snat: a list holds only addresses"},
		{"snat: [1.0.0.1, 1.0.0.1]", "dataplane.snat[1]: '1.0.0.1' is listed twice"},
		{"snat: " + eight + ", nat: {groups: {a: 1.0.0.8}}", "accepted"},
		{"snat: " + eight + ", nat: {groups: {a: 1.0.0.9}}", "there are 9 external addresses"},
		{"nat: {inbound_addresses: " + eight + "}", "there are 9 external addresses"},
		{"snat: none, nat: {groups: {a: 1.0.0.1}}",
		 "dataplane.nat.groups: needs address translation"},
		{"nat: {groups: {a: []}}", "dataplane.nat.groups.a: needs at least one address"},
		{"nat: {groups: {a: null}}", "dataplane.nat.groups.a: needs at least one address"},
		{"nat: {groups: {a: 1.0.0.1, a: 1.0.0.2}}", "duplicate key"},
		{"nat: {groups: {a: '2001:db8::1'}}", "dataplane.nat.groups.a: "},
		{"nat: {groups: {" + many_groups + "}}", "holds 63 groups; the limit is 62"},
		{"nat: {ports: 30000-32767}", "has no usable port"},
		{"nat: {ports: 30000-32768}", "accepted"},
		{"nat: {mapping: full_cone}", "dataplane.nat.mapping: 'full_cone' is not"},
		{"admission: {max_active_flows: 0}", "dataplane.admission.max_active_flows: '0' is not"},
	};
	for (const auto &each : cases) {
		const std::string error = nat_error(each.first);
		CHECK_MESSAGE(error.contains(each.second), error);
	}
	for (const char *range : {"5000", "1023-2000", "3000-2000", "2000-65536", "2000-", "a-b"})
		CHECK(nat_error(text("nat: {ports: '", range, "'}")).contains("is not a port range"));
}
