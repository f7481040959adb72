// Tests which egress routes are usable, and how the failure and recovery of a gateway are reported.
#include "controller/host/egress_status.h"

#include "base/address.h"
#include "controller/policy/fake_test_parts.h"
#include "controller/host/fake_routes.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

namespace {

struct Bench {
	Config config = two_arm();
	Facts facts = two_ports();
	FakeRoutes routes;
	GatewayWatch watch;
	ManualClock clock;

	EgressStatus check_egress()
	{
		const auto egress = egress_status(config.dataplane, facts, routes, watch, clock.now());
		REQUIRE(egress);
		CHECK(egress->fault.empty() != egress->detail.empty());
		return *egress;
	}
	std::string fault()
	{
		return check_egress().fault;
	}
};

const PortAddress inside_ipv6{parse_address("2001:db8:1::1").value(), 64, true};
const Route ipv6_route{"out0", 3, parse_address("fe80::9").value()};

struct DualStack : Bench {
	DualStack()
	{
		config.dataplane.ipv6 = true;
		facts[0].ipv6_addresses = {inside_ipv6};
		routes.elsewhere_ipv6 = ipv6_route;
	}
};

} // namespace

TEST_CASE_FIXTURE(Bench, "packets leave by the outside port to a gateway or to on-link destinations")
{
	CHECK(check_egress().detail == "by out0 to gateway 203.0.113.9");
	routes.elsewhere->gateway = {};
	routes.gateway = NeighbourState::failed; // no effect, because the route has no gateway
	CHECK(check_egress().detail == "by out0");
}

TEST_CASE_FIXTURE(Bench, "a documentation network on a port does not hide the gateway")
{
	facts[1].addresses.push_back({ipv4(0xc0000202), 24, true});
	routes.connected = {facts[1].addresses.back().network(), Route{"out0", 3, {}}};
	CHECK(check_egress().detail == "by out0 to gateway 203.0.113.9");
}

TEST_CASE_FIXTURE(Bench, "without an egress route there is no next hop, and a command is suggested")
{
	routes.elsewhere.reset();
	CHECK(fault() == "no default route on out0: ip route add default via GATEWAY dev out0");
	facts[1].up = false;
	CHECK(fault() == "nothing leaves: interface out0 is down");
}

TEST_CASE_FIXTURE(Bench, "a default route by another interface wins over ours, and is named")
{
	routes.elsewhere = Route{"eth0", 9, ipv4(0x0a090001)};
	routes.defaults = {{3, FakeRoutes::gateway_address}}; // with a higher metric
	CHECK(fault() == "outbound traffic is routed through eth0, not through out0: give the default route "
			 "on out0 the lowest metric, or make eth0 an outside port in dataplane.ports");
	routes.gateways = {
		{3, FakeRoutes::gateway_address}}; // a route to a specific network counts as intended
	CHECK(check_egress().detail == "by out0 to gateway 203.0.113.9");
}

TEST_CASE_FIXTURE(Bench, "a default route into a tunnel is named, although it has no gateway")
{
	routes.defaults = {{3, FakeRoutes::gateway_address}};
	routes.elsewhere = Route{"wg0", 9, {}};
	CHECK(fault().starts_with("outbound traffic is routed through wg0"));
}

TEST_CASE_FIXTURE(Bench,
		  "the gateway that was found is probed without a route lookup, until its route is gone")
{
	CHECK(fault().empty());
	const Route egress = routes.elsewhere.value_or(Route());
	routes.elsewhere.reset();
	routes.gateway = NeighbourState::failed;
	watch.probe(routes, clock.now());
	CHECK(watch.was_silent(egress));
	CHECK(fault().starts_with("no default route"));
	routes.gateway = NeighbourState::usable;
	watch.probe(routes, clock.now());
	CHECK(watch.was_silent(egress));
}

TEST_CASE_FIXTURE(Bench, "a gateway is silent from the first failure until it answers, also during probes")
{
	constexpr const char *silent = "gateway 203.0.113.9 does not answer ARP on out0: check that the "
				       "gateway is up and on this network";
	for (const auto state :
	     {NeighbourState::unknown, NeighbourState::resolving, NeighbourState::usable}) {
		routes.gateway = state;
		CHECK(fault().empty());
	}
	routes.gateway = NeighbourState::failed;
	CHECK(fault() == silent);
	for (const auto state :
	     {NeighbourState::resolving, NeighbourState::failed, NeighbourState::unknown}) {
		routes.gateway = state;
		clock.advance(1s);
		CHECK(fault() == silent);
	}
	routes.gateway = NeighbourState::usable;
	CHECK(fault().empty());
	routes.gateway = NeighbourState::resolving;
	CHECK(fault().empty());
}

TEST_CASE_FIXTURE(Bench, "a gateway that is only ever seen resolving also becomes silent")
{
	CHECK(fault().empty());
	routes.gateway = NeighbourState::resolving;
	clock.advance(GatewayWatch::reply_timeout - 1s);
	CHECK(fault().empty());
	clock.advance(1s);
	CHECK_FALSE(fault().empty());
	routes.elsewhere->gateway = ipv4(0xcb00710a); // a new gateway resets the history
	CHECK(fault().empty());
}

TEST_CASE_FIXTURE(Bench, "the kernel is asked to resolve only an unresolved gateway")
{
	CHECK(check_egress().fault.empty());
	CHECK(routes.kept.empty());
	routes.gateway = NeighbourState::unknown;
	CHECK(check_egress().fault.empty()); // a link without any traffic
	CHECK(routes.kept == std::set{FakeRoutes::gateway_address});
	routes.kept.clear();
	routes.gateway = NeighbourState::failed; // permanent unless it is probed again
	(void)check_egress();
	CHECK(routes.kept == std::set{FakeRoutes::gateway_address});
}

TEST_CASE("the real kernel tables have no egress route and no neighbour on loopback")
{
	Routes &routes = kernel_routes();
	const auto here = routes.to(ipv4(0x7f000001));
	REQUIRE(here);
	CHECK_FALSE(*here);
	const auto gateway = routes.gateway_on(1, true, IpFamily::ipv4);
	REQUIRE(gateway);
	CHECK_FALSE(*gateway);
	CHECK(routes.neighbour(1, ipv4(0xc0000201)) == NeighbourState::unknown);
}

TEST_CASE_FIXTURE(DualStack, "a missing IPv6 route is a warning until there has been one")
{
	routes.elsewhere_ipv6.reset();
	CHECK(check_egress().is_warning);
	routes.elsewhere_ipv6 = ipv6_route;
	CHECK(check_egress().detail == "by out0 to gateway 203.0.113.9; IPv6 by out0 to gateway fe80::9");
	CHECK_FALSE(check_egress().is_warning);
	routes.elsewhere_ipv6.reset();
	CHECK(fault() == "no IPv6 default route on out0: ip -6 route add default via GATEWAY dev out0");
	routes.elsewhere_ipv6 = Route{"mgmt", 9, ipv6_route.gateway};
	CHECK(fault().starts_with("outbound IPv6 traffic is routed through mgmt"));
}

TEST_CASE_FIXTURE(DualStack, "a silent IPv6 gateway is a fault only with IPv6 clients")
{
	routes.ipv6_gateway = NeighbourState::failed;
	CHECK(fault().starts_with("gateway fe80::9 does not answer neighbour discovery on out0"));
	routes.ipv6_gateway = NeighbourState::resolving; // the IPv4 check has reset nothing
	CHECK_FALSE(fault().empty());
	facts[0].ipv6_addresses.clear();
	CHECK(check_egress().is_warning);
	config.dataplane.ipv6 = false;
	CHECK(check_egress().detail == "by out0 to gateway 203.0.113.9");
}

TEST_CASE_FIXTURE(DualStack, "with an IPv6-only side, IPv6 needs a route and IPv4 does not")
{
	routes.elsewhere.reset();
	CHECK(fault().starts_with("no default route"));
	SUBCASE("inside")
	{
		facts[0].addresses.clear();
		CHECK(check_egress().detail == "IPv6 by out0 to gateway fe80::9");
	}
	SUBCASE("outside")
	{
		facts[1].addresses.clear();
		facts[1].has_ipv6_route = true;
		CHECK(check_egress().detail.ends_with("IPv4 is not forwarded: the outside is IPv6-only"));
	}
	routes.elsewhere_ipv6.reset();
	CHECK(fault().starts_with("no IPv6 default route"));
}
