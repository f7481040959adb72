// Tests the writes of policies with gateway features: older members, older clients, and the configuration.
#include "controller/policy/ending_flows.h"
#include "controller/policy/policy_checks.h"
#include "controller/policy/policy_controller_fixture.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

// These are the released numbers of docs/reference/compatibility.md.
constexpr std::uint32_t sets_level = 4, gateway_level = 5, any_resolver_level = 6, enabled_level = 8,
			asymmetric_level = 9;

constexpr std::string_view ssh_forward =
	R"({"inbound":[{"id":"ssh","from":["any"],"proto":"tcp","ports":[22],"forward_to":"10.0.0.5:2222"}]})";
constexpr std::string_view one_injection =
	R"({"source_groups":[],"inject":[{"id":"i","secret":"s",)"
	R"("placeholder":"stand-in","hosts":["a.example"],"groups":["g"]}]})";

} // namespace

TEST_CASE_FIXTURE(ControllerFixture, "gateway features are refused until every member knows them")
{
	start();
	repository.members_level = gateway_level - 1;
	REQUIRE(write(R"({"source_groups":[{"id":"g","mode":"enforce","sources":{"ips":["10.0.0.5"]}}]})"));
	const auto is_refused = [](const Result<PolicyWritten> &written) {
		return !written && written.error().what.starts_with("upgrade the remaining members");
	};
	CHECK(is_refused(write(ssh_forward)));
	CHECK(is_refused(write(R"({"default_policy":"reject"})")));
	for (const char *rule :
	     {R"({"action":"reject","match":{}})", R"({"action":"allow","match":{"internal":true}})",
	      R"({"action":"allow","match":{"proto":"esp"}})"})
		CHECK(is_refused(control->write({.document = rule, .target = api::RuleTarget{"g", "r"}})));
}

TEST_CASE_FIXTURE(ControllerFixture, "each key and value needs exactly its feature level")
{
	const auto in_group = [](const std::string &keys) {
		return R"({"source_groups":[{"id":"g","mode":"enforce",)" + keys + "}]}";
	};
	const std::string clients = R"("sources":{"ips":["10.0.0.5"]},)";
	const auto in_rule = [&](const std::string &keys) {
		return in_group(clients + R"("rules":[{"id":"r",)" + keys + "}]");
	};
	const auto in_match = [&](const std::string &keys) {
		return in_rule(R"("action":"allow","match":{)" + keys + '}');
	};
	const auto in_test = [](const std::string &keys) {
		return R"({"tests":[{"from":"10.0.0.5",)" + keys + "}]}";
	};
	const std::string to_port = R"("proto":"tcp","dport":80,)", to_server = R"("to":"192.0.2.1",)";
	const std::vector<std::pair<std::uint32_t, std::string>> cases{
		{state::policy_hosts_version, in_match(R"("hosts":["example.com"])")},
		{state::policy_hosts_version, in_match(R"("proto":["tcp","udp"])")},
		{state::policy_hosts_version, in_test(to_port + R"("to":"example.com","expect":"deny")")},
		{sets_level, R"({"sets":[{"id":"s","entries":["192.0.2.1"]}]})"},
		{sets_level, in_rule(R"("action":"allow","expires":"2099-01-01","match":{})")},
		{sets_level, in_group(clients + R"("threat_action":"deny")")},
		{sets_level,
		 in_group(R"("sources":{"kubernetes":[{"integration":"k","node_selector":{}}]})")},
		{gateway_level, in_group(clients + R"("default_action":"REJECT")")},
		{gateway_level, in_match(R"("proto":["tcp",47])")},
		{gateway_level, in_test(to_server + R"("proto":"esp","expect":"deny")")},
		{gateway_level, in_test(to_server + to_port + R"("expect":"reject")")},
		{gateway_level, in_test(to_server + to_port + R"("inbound":true,"expect":"deny")")},
		{state::list_options_version,
		 R"({"sets":[{"id":"s","feeds":["f"]}],"inbound":[{"id":"i","from_sets":["s"],"proto":"tcp",)"
		 R"("ports":[22],"forward_to":"10.0.0.5"}]})"},
		{state::injection_version, std::string(one_injection)},
		{asymmetric_level, in_match(R"("internal":true,"asymmetric":true)")}};
	const auto is_supported = [&](const std::string &document, std::uint32_t level) {
		repository.members_level = level;
		return check_member_support(repository, policy::parse(document, policy::Syntax::json).value())
			.has_value();
	};
	for (const auto &each : cases) {
		CAPTURE(each.second);
		CHECK(is_supported(each.second, each.first));
		CHECK_FALSE(is_supported(each.second, each.first - 1));
	}
	// A key with its default value is no risk.
	CHECK(is_supported(
		in_group(clients + R"("enabled":true,"any_resolver":false,"threat_action":"alert")"), 1));
	CHECK(is_supported(in_match(R"("internal":false,"proto":["tcp"])"), 1));
	CHECK(is_supported(in_test(to_server + to_port + R"("expect":"deny")"), 1));
}

TEST_CASE_FIXTURE(ControllerFixture, "any_resolver is refused until every member knows it")
{
	start();
	const std::string group =
		R"({"source_groups":[{"id":"g","mode":"enforce","sources":{"ips":["10.0.0.5"]})";
	const std::string with_key = group + R"(,"any_resolver":true}]})";
	repository.members_level = any_resolver_level - 1;
	CHECK_FALSE(write(with_key));
	repository.members_level = any_resolver_level;
	CHECK(write(with_key).value().record.document.find("any_resolver") != std::string::npos);
	CHECK(write(group + "}]}").value().record.document.find("any_resolver") == std::string::npos);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "an inbound deny waits for older members, which would read it as an allow")
{
	start();
	const std::string deny = R"({"inbound":[{"id":"no","action":"deny","from":["192.0.2.1"]}]})";
	repository.members_level = state::list_options_version - 1;
	CHECK_FALSE(write(deny));
	repository.members_level++;
	CHECK(write(deny).value().record.document.find(R"("action":"deny")") != std::string::npos);
}

TEST_CASE_FIXTURE(ControllerFixture, "enabled: false waits for older members, and causes no warning")
{
	start();
	const std::string group =
		R"({"source_groups":[{"id":"g","mode":"enforce","sources":{"cidrs":["10.0.0.0/24"]},)";
	for (const std::string &document :
	     {group + R"("enabled":false,"rules":[{"id":"r","action":"allow","match":{"dst_ips":["192.0.2.1"]}}]}]})",
	      group + R"("rules":[{"id":"r","enabled":false,"action":"allow","match":{"dst_ips":["192.0.2.1"]}}]}]})",
	      group + R"("rules":[]}],"inbound":[{"id":"no","enabled":false,"action":"deny","from":["192.0.2.1"]}]})",
	      group + R"("rules":[]}],"inbound":[],"sets":[{"id":"s","enabled":false,"entries":["192.0.2.1"]}]})"}) {
		repository.members_level = enabled_level - 1;
		CHECK_FALSE(write(document));
		repository.members_level++;
		for (const auto written = write(document).value();
		     const std::string &warning : written.warnings)
			CHECK_MESSAGE((warning.find("expired") & warning.find("no packet")) ==
					      std::string::npos,
				      warning);
	}
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a client that omits inbound keeps the rules, and an empty list removes them")
{
	start();
	REQUIRE(write(ssh_forward));
	CHECK(write(allow_all).value().record.document.find("forward_to") != std::string::npos);
	CHECK(write(R"({"inbound":[]})").value().record.document.find("forward_to") == std::string::npos);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a client that omits inject keeps the rules, and an empty list removes them")
{
	start();
	repository.members_level = state::injection_version - 1;
	CHECK(write(one_injection).error().what.ends_with("they do not know inject"));
	repository.members_level++;
	REQUIRE(write(one_injection));
	CHECK(write(allow_all).value().record.document.find("stand-in") != std::string::npos);
	CHECK(write(R"({"source_groups":[],"inject":[]})").value().record.document.find("stand-in") ==
	      std::string::npos);
}

TEST_CASE_FIXTURE(ControllerFixture, "a write warns of a forwarded host service and of a missing NAT group")
{
	Config config = two_arm();
	config.dataplane.host_services = {{.protocol = 6, .port = 22}};
	config.policy.nat_groups = {"mail"};
	start(config);
	const std::vector<std::string> warnings = write(ssh_forward).value().warnings;
	REQUIRE(warnings.size() == 2);
	CHECK(warnings[0].find("group 'mail'") != std::string::npos);
	CHECK(warnings[1].starts_with("inbound[0]: port 22 is in dataplane.host_services"));
}

TEST_CASE("a forwarded flow is evaluated by its public address and port")
{
	v1::Flow flow;
	flow.set_direction("inbound");
	flow.set_protocol("tcp");
	flow.set_inside_address("10.0.0.5");
	flow.set_inside_port(2222);
	flow.set_remote_address("192.0.2.1");
	flow.set_external_address("203.0.113.1");
	flow.set_external_port(22);
	const auto compiled =
		policy::compile(policy::parse(ssh_forward, policy::Syntax::json).value(), {}, {});
	const model::Packet first = first_packet_of(flow).value_or(model::Packet());
	CHECK(first.source == ipv4(0xc0000201));
	CHECK(policy::is_inbound_rule(
		inbound_decision(compiled.value(), flow, first).value_or(nw_decision())));
}
