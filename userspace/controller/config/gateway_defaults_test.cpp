// Tests how the section gateway_defaults completes a file, and that the printed section gives equal settings.
#include "controller/config/common_settings.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

constexpr std::string_view plain_gateway = R"(version: 1
dataplane:
  ports: [{interface: a, side: inside}, {interface: b, side: outside}]
  host_services: [{proto: tcp, port: 22}]
)";

std::map<std::string, std::string> settings_of(const std::string &file)
{
	std::map<std::string, std::string> values;
	for (const ConfigKey &key : zone_settings(parse_config(file).value()))
		values[key.path] = key.value.shown.value_or("");
	return values;
}

} // namespace

TEST_CASE("a key of the file wins over gateway_defaults, and host services are added")
{
	const std::string file = text(plain_gateway, R"(policy: {internal_cidr: 10.1.0.0/16}
gateway_defaults:
  policy: {internal_cidr: 10.2.0.0/16}
  dataplane: {ipv6: true, host_services: [{proto: tcp, port: 179}]}
)");
	const Config config = parse_config(file).value();
	CHECK(settings_of(file)["policy.internal_cidr"].contains("10.1.0.0/16"));
	CHECK(settings_of(file)["dataplane.ipv6"] == "true");
	CHECK(config.dataplane.host_services.size() == 2);
	CHECK(parse_config(explain_config(file).value()).value().dataplane.host_services.size() == 2);
}

TEST_CASE("gateway_defaults is ignored without data ports, and its errors name their line")
{
	const auto without_ports = parse_config(R"(
server: {cluster: {advertise_addr: "192.0.2.1:3100", key: <secrets.key>}}
gateway_defaults: {dataplane: {ipv6: true}}
)");
	CHECK_FALSE(without_ports.value().dataplane.ipv6);
	CHECK_FALSE(parse_config(text(plain_gateway, "gateway_defaults: [dns]\n")));
	const auto wrong =
		parse_config(text(plain_gateway, "gateway_defaults:\n  policy: {internal_cidr: x}\n"));
	REQUIRE_FALSE(wrong);
	CHECK_MESSAGE(wrong.error().what.contains("line 6"), wrong.error().what);
}

TEST_CASE("the printed section gives a new member the settings of the member that printed it")
{
	const std::string member = text(plain_gateway, R"(  timeouts: {icmp_secs: 7}
policy: {internal_cidr: [10.0.0.0/8, 172.16.0.0/12]}
)");
	const std::string lines = gateway_defaults_lines(parse_config(member).value(), {});
	CHECK(setting_differences(settings_of(member), settings_of(std::string(plain_gateway)), "b").size() >=
	      2);
	CHECK(settings_of(text(plain_gateway, lines)) == settings_of(member));
	CHECK(gateway_defaults_lines(parse_config(plain_gateway).value(), {}).empty());
}
