// Tests the writes of policies with gateway features: clients that omit them, and the configuration.
#include "controller/policy/ending_flows.h"
#include "controller/policy/policy_checks.h"
#include "controller/policy/policy_controller_fixture.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

constexpr std::string_view ssh_forward =
	R"({"inbound":[{"id":"ssh","from":["any"],"proto":"tcp","ports":[22],"forward_to":"10.0.0.5:2222"}]})";
constexpr std::string_view one_injection =
	R"({"source_groups":[],"inject":[{"id":"i","secret":"s",)"
	R"("placeholder":"stand-in","hosts":["a.example"],"groups":["g"]}]})";

} // namespace

TEST_CASE_FIXTURE(ControllerFixture, "enabled: false causes no warning")
{
	start();
	const std::string group =
		R"({"source_groups":[{"id":"g","mode":"enforce","sources":{"cidrs":["10.0.0.0/24"]},)";
	for (const std::string &document :
	     {group + R"("enabled":false,"rules":[{"id":"r","action":"allow","match":{"dst_ips":["192.0.2.1"]}}]}]})",
	      group + R"("rules":[{"id":"r","enabled":false,"action":"allow","match":{"dst_ips":["192.0.2.1"]}}]}]})",
	      group + R"("rules":[]}],"inbound":[{"id":"no","enabled":false,"action":"deny","from":["192.0.2.1"]}]})",
	      group + R"("rules":[]}],"inbound":[],"sets":[{"id":"s","enabled":false,"entries":["192.0.2.1"]}]})"}) {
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
	CHECK(write(allow_all).value().record.document.contains("forward_to"));
	CHECK(!write(R"({"inbound":[]})").value().record.document.contains("forward_to"));
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a client that omits inject keeps the rules, and an empty list removes them")
{
	start();
	REQUIRE(write(one_injection));
	CHECK(write(allow_all).value().record.document.contains("stand-in"));
	CHECK(!write(R"({"source_groups":[],"inject":[]})").value().record.document.contains("stand-in"));
}

TEST_CASE_FIXTURE(ControllerFixture, "a write warns of a forwarded host service and of a missing NAT group")
{
	Config config = two_arm();
	config.dataplane.host_services = {{.protocol = 6, .port = 22}};
	config.policy.nat_groups = {"mail"};
	start(config);
	const std::vector<std::string> warnings = write(ssh_forward).value().warnings;
	REQUIRE(warnings.size() == 2);
	CHECK(warnings[0].contains("group 'mail'"));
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
