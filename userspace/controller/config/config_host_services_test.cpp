// Tests the entries of dataplane.host_services: their forms, their errors and their canonical text.
#include "controller/config/config.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

std::string file_with_services(const std::string &entries, const std::string &more = "")
{
	return "version: 1\ndataplane:\n  host_services: [" + entries +
	       "]\n  ports: [{interface: a, side: inside}, {interface: b, side: outside}]\n" + more;
}

std::string service_error(const std::string &file)
{
	const auto config = parse_config(file);
	REQUIRE_FALSE(config);
	return config.error().what;
}

} // namespace

TEST_CASE("config explain prints each host service as it can be written")
{
	for (const std::string entry :
	     {"{proto: tcp, port: 22, side: inside}", "{proto: icmp, side: outside}",
	      "{proto: dhcp, side: inside}", "{proto: dhcpv6}",
	      "{proto: udp, from_port: 123, sources: [192.0.2.0/24]}",
	      R"({proto: vrrp, sources: [10.0.0.0/24, "fe80::/10", "::/0"]})"}) {
		const std::string file = file_with_services(entry, "  ipv6: true\n");
		const std::string page = explain_config(file).value();
		CHECK_MESSAGE(page.contains(entry), page);
		CHECK(parse_config(page).value().dataplane.host_services ==
		      parse_config(file).value().dataplane.host_services);
	}
}

TEST_CASE("a host service that cannot work as it is written is refused")
{
	const std::pair<const char *, const char *> cases[] = {
		{"{proto: tcp, port: 22, side: lan}", "[0].side: 'lan' is not inside, outside or both"},
		{"{proto: tcp, port: 22, sources: []}", "[0].sources: the list is empty"},
		{"{proto: tcp, port: 22, sources: [10.0.0.1/24]}", "has host bits set"},
		{"{proto: tcp, port: 22, sources: ['2001:db8::/32']}", "all sources are IPv6"},
		{"{proto: tcp, port: 22, side: null}", "[0].side: the value is missing"},
		{"{proto: tcp, port: 22, sources: }", "[0].sources: the value is missing"},
		{"{proto: dhcp, port: 67}", "dhcp has no port"},
		{"{proto: dhcp, from_port: 67}", "from_port is valid only for udp"},
		{"{proto: vrrp, port: 1}", "vrrp has no port"},
		{"{proto: dhcp, sources: 10.0.0.0/24}", "{proto: udp, port: 67, sources: [ADDRESS]}"},
		{"{proto: dhcpv6}", "dhcpv6 needs dataplane.ipv6: true"},
	};
	for (const auto &[entry, expected] : cases) {
		const std::string error = service_error(file_with_services(entry));
		CHECK_MESSAGE(error.contains(expected), error);
	}
	CHECK(service_error("version: 1\nbootstrap: {data_interface: a}\ndataplane: {host_services: [{proto: "
			    "icmp, side: inside}]}")
		      .contains("no port has side: inside"));
}

TEST_CASE("a udp entry for the DHCP port gets a warning unless it is for the server of a relay")
{
	const auto warnings = [](const char *entries) {
		return parse_config(file_with_services(entries)).value().warnings;
	};
	REQUIRE(warnings("{proto: udp, port: 67}").size() == 1);
	CHECK(warnings("{proto: udp, port: 67}")[0].contains("{proto: dhcp, side: inside}"));
	CHECK(warnings("{proto: udp, port: 67, side: outside}, {proto: dhcp, side: inside}").empty());
}
