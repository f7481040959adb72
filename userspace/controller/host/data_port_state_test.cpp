// Tests the settings and internal networks that are derived from the addresses of the data ports.
#include "controller/host/data_port_state.h"

#include "controller/policy/fake_test_parts.h"
#include "controller/host/address_conflicts.h"
#include "controller/host/netlink.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE("snat auto translates to the first global address of the outside port")
{
	Facts facts = two_ports();
	facts[1].addresses.insert(facts[1].addresses.begin(), {ipv4(0xa9fe0001), 16, false}); // link-local
	facts[1].addresses.push_back({ipv4(0xcb007102), 24, true});
	const auto settings = settings_of(two_arm().dataplane, facts);
	REQUIRE(settings);
	CHECK(settings->external == std::vector<Address>{ipv4(0xcb007101)});
	CHECK(settings->own_addresses ==
	      std::vector<Address>{ipv4(0x0a000001), ipv4(0xa9fe0001), ipv4(0xcb007101), ipv4(0xcb007102)});
	CHECK(describe_snat(two_arm().dataplane, facts) == "auto 203.0.113.1");
}

TEST_CASE("snat auto without an address has no external address, and reports that")
{
	Facts facts = two_ports();
	facts[1].addresses.clear();
	CHECK(settings_of(two_arm().dataplane, facts)->external.empty());
	CHECK(describe_snat(two_arm().dataplane, facts) == "auto (no address yet)");
	CHECK(missing_of(two_arm().dataplane, facts) == "interface out0 has no IPv4 address yet");
}

TEST_CASE("a static snat address is our own even before the kernel has it")
{
	Config config = two_arm();
	config.dataplane.snat_mode = NW_SNAT_STATIC;
	config.dataplane.snat_addresses = {ipv4(0xc6336409)};
	const auto settings = settings_of(config.dataplane, two_ports());
	CHECK(settings->external == std::vector<Address>{ipv4(0xc6336409)});
	CHECK(settings->own_addresses.back() == ipv4(0xc6336409));
	CHECK(describe_snat(config.dataplane, two_ports()) == "static 198.51.100.9");
	config.dataplane.snat_mode = NW_SNAT_NONE;
	CHECK(settings_of(config.dataplane, two_ports())->external.empty());
}

TEST_CASE("a one-arm port translates to its address in the gateway's network, in whichever order they come")
{
	Config config;
	config.dataplane.ports = {{.interface = "data", .side = NW_SIDE_BOTH}};
	const PortAddress inside{ipv4(0x0a000001), 24, true}, outside{ipv4(0xcb007101), 24, true};
	Facts facts = two_ports();
	facts.pop_back();
	facts[0].interface = "data";
	facts[0].gateway = ipv4(0xcb00710a);
	const auto external = [&] { return settings_of(config.dataplane, facts)->external; };
	facts[0].addresses = {inside, outside}; // the lease was renewed
	CHECK(external() == std::vector<Address>{outside.address});
	facts[0].addresses = {inside}; // the outside address is gone
	CHECK(external().empty());
	CHECK(missing_of(config.dataplane, facts) == "interface data has no SNAT address yet");
	facts[0].addresses = {
		{ipv4(0x0a000001), 32, true}}; // as in a cloud: one address and an on-link gateway
	CHECK(external() == std::vector<Address>{ipv4(0x0a000001)});
	facts[0].addresses = {inside, outside};
	facts[0].gateway = {}; // without a default route, the first address is used
	CHECK(external() == std::vector<Address>{inside.address});
}

TEST_CASE("too many addresses for the program cause an error instead of truncation")
{
	Facts facts = two_ports();
	for (std::uint32_t i = 0; i < NW_OWN_ADDRESS_LIMIT; i++)
		facts[0].addresses.push_back({ipv4(0x0a000100 + i), 24, true});
	const auto settings = settings_of(two_arm().dataplane, facts);
	REQUIRE_FALSE(settings);
	CHECK(settings.error().what == "the data ports carry 194 IPv4 addresses; the limit is 192");
}

TEST_CASE("without internal_cidr the networks of the inside ports are internal, a /32 is none")
{
	Facts facts = two_ports();
	facts[0].addresses.push_back({ipv4(0x0a090001), 32, true});
	facts[0].addresses.push_back({ipv4(0x0a0000fe), 24, true}); // a virtual address adds no network
	CHECK(compile_context_of(two_arm(), facts).internal == std::vector<Network>{{ipv4(0x0a000000), 24}});
	Config configured = two_arm();
	configured.policy.internal = {{ipv4(0xac100000), 12}};
	CHECK(compile_context_of(configured, facts).internal == std::vector<Network>{{ipv4(0xac100000), 12}});
}

TEST_CASE("missing prerequisites of the dataplane are named")
{
	const DataplaneConfig config = two_arm().dataplane;
	CHECK(missing_of(config, two_ports()).empty());
	Facts facts = two_ports();
	facts[0].up = false;
	CHECK(missing_of(config, facts) == "interface in0 is down");
	facts[0].index = 0;
	CHECK(missing_of(config, facts) == "interface in0 does not exist");
	Facts local = two_ports();
	local[1].addresses[0].global = false;
	CHECK(missing_of(config, local) == "interface out0 has no SNAT address yet");
	local[0].addresses[0].global = false;
	CHECK(missing_of(config, local) ==
	      "interface in0 has only a link-local address, which clients cannot use as a gateway");
	Facts unplugged = two_ports();
	unplugged[1].has_carrier = false;
	CHECK(missing_of(config, unplugged) ==
	      "interface out0 has no carrier: check the cable or virtual link");
}

TEST_CASE("the real kernel reports 127.0.0.1 on loopback, and index 0 for a missing interface")
{
	const auto facts = read_port_states({"lo", "no-such-if", "a-name-longer-than-any-interface-has"});
	REQUIRE(facts);
	REQUIRE(facts->size() == 3);
	CHECK(facts->back().index == 0);
	CHECK((*facts)[0].index == 1);
	CHECK_FALSE((*facts)[0].has_xdp);
	if ((*facts)[0].up) {
		REQUIRE_FALSE((*facts)[0].addresses.empty());
		CHECK((*facts)[0].addresses[0].address == ipv4(0x7f000001));
		CHECK((*facts)[0].addresses[0].length == 8);
		CHECK_FALSE((*facts)[0].addresses[0].global); // scope host
	}
	CHECK((*facts)[1].index == 0);
}

TEST_CASE("each family has its own internal networks, and keeps them while it has no address")
{
	Config config;
	config.dataplane.ports = {{"in", NW_SIDE_INSIDE}, {"out", NW_SIDE_OUTSIDE}};
	config.policy.internal = {parse_network("10.0.0.0/8").value()};
	const auto port = [](const char *name, const char *address) {
		return DataPortState{.interface = name,
				     .ipv6_addresses = {{parse_address(address).value(), 64, true},
							{parse_address("fe80::1").value(), 64, false}}};
	};
	const Facts before = {port("in", "fd00::1"), port("out", "2001:db8::1")};
	const std::vector<Network> both = {config.policy.internal[0], parse_network("fd00::/64").value()};
	CHECK(compile_context_of(config, before).internal == both);
	CHECK(settings_of(config.dataplane, before).value().own_addresses.size() == 3);
	Facts now = before;
	now[0].ipv6_addresses.clear();
	remember_networks(now, before);
	CHECK(compile_context_of(config, now).internal == both);
	config.policy.internal.push_back(parse_network("fd00::/48").value());
	CHECK(compile_context_of(config, before).internal == config.policy.internal);
}

TEST_CASE("a port may be IPv6-only, unless it has lost IPv4 or IPv4 clients need its address for SNAT")
{
	DataplaneConfig config = two_arm().dataplane;
	config.ipv6 = true;
	Facts facts = two_ports();
	facts[1].addresses.clear();
	facts[1].ipv6_addresses = {{parse_address("fe80::1").value(), 64, false}};
	CHECK(missing_of(config, facts) == "interface out0 has no IPv4 address yet");
	facts[1].has_ipv6_route = true;
	CHECK(missing_of(config, facts)
		      .starts_with("interface out0 has no SNAT address yet: if it gets no IPv4"));
	config.snat_mode = NW_SNAT_NONE;
	CHECK(missing_of(config, facts).empty());
	config.snat_mode = NW_SNAT_AUTO;
	facts[0].addresses.clear();
	facts[0].ipv6_addresses = {{parse_address("2001:db8::1").value(), 64, true}};
	CHECK(missing_of(config, facts).empty());
	remember_networks(facts, two_ports());
	CHECK(missing_of(config, facts) == "interface in0 has no IPv4 address yet");
}

TEST_CASE("a one-arm port with an IPv6 gateway for IPv4 translates to its first address")
{
	DataplaneConfig config = two_arm().dataplane;
	config.ports[1].side = NW_SIDE_BOTH;
	Facts facts = two_ports();
	facts[1].gateway = parse_address("fe80::9").value();
	CHECK(describe_snat(config, facts) == "auto 203.0.113.1");
}

TEST_CASE("each pool selects its own external addresses")
{
	DataplaneConfig config = two_arm().dataplane;
	const Address first = ipv4(0xc6336401), second = ipv4(0xc6336402), mail = ipv4(0xc6336403),
		      inbound = ipv4(0xc6336404);
	config.snat_mode = NW_SNAT_STATIC;
	config.snat_addresses = {first, second};
	config.nat = {.groups = {{"mail", {mail}}, {"web", {mail, first}}}, .inbound_addresses = {inbound}};
	const auto settings = settings_of(config, two_ports()).value();
	CHECK(settings.external == std::vector{first, second, mail, inbound});
	CHECK(settings.own_addresses.back() == inbound);
	CHECK(std::vector<int>(settings.nat.pool, settings.nat.pool + 4) ==
	      std::vector{0b011, 0b100, 0b101, 0});
	CHECK(describe_snat(config, two_ports()) == "static 198.51.100.1, 198.51.100.2");
}

TEST_CASE("snat auto never takes an address that was added for a group or a port forward")
{
	DataplaneConfig config = two_arm().dataplane;
	const Address added = ipv4(0xc6336403);
	config.nat.inbound_addresses = {added};
	Facts facts = two_ports();
	facts[1].addresses.insert(facts[1].addresses.begin(), {added, 32, true});
	CHECK(describe_snat(config, facts) == "auto 203.0.113.1");

	facts[1].addresses.pop_back(); // The lease has expired.
	const auto settings = settings_of(config, facts).value();
	CHECK(settings.nat.pool[0] == 0);
	CHECK(settings.nat.pool[NW_NAT_POOL_LIMIT - 1] == 1);
	CHECK(missing_of(config, facts) == "interface out0 has no SNAT address yet");
}

TEST_CASE("an external address must not be a gateway or in an inside network")
{
	DataplaneConfig config = two_arm().dataplane;
	Facts facts = two_ports();
	const Address gateway = ipv4(0xcb00710a), client = ipv4(0x0a000002), unused = ipv4(0xcb007109);
	facts[1].gateway = gateway;
	config.snat_mode = NW_SNAT_STATIC;
	config.snat_addresses = {unused, gateway};
	CHECK(missing_of(config, facts).starts_with("dataplane.snat: 203.0.113.10 is the gateway of out0"));
	config.snat_addresses = {gateway};
	CHECK(missing_of(config, facts).empty());
	CHECK(address_conflicts(config, facts).warning.starts_with("dataplane.snat: 203.0.113.10"));
	config.nat.inbound_addresses = {client};
	CHECK(missing_of(config, facts)
		      .starts_with("dataplane.nat.inbound_addresses: 10.0.0.2 is in the inside"));
	config.nat.groups = {{"mail", {client}}};
	CHECK(missing_of(config, facts).starts_with("dataplane.nat.groups.mail: 10.0.0.2"));
	config.ports[0].side = NW_SIDE_BOTH;
	CHECK(missing_of(config, facts).empty());
}
