// Tests the predicted route of an allowed packet, and the reasons why it can still be dropped.
#include "controller/host/packet_route.h"

#include "controller/policy/fake_test_parts.h"
#include "controller/host/fake_routes.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct Bench {
	Config config = two_arm();
	Facts facts = two_ports();
	FakeRoutes routes;
	GatewayWatch watch;
	model::Packet question{.source = ipv4(0x0a000005),
			       .destination = ipv4(0xc6336407), // 198.51.100.7
			       .protocol = 6,
			       .source_port = 0,
			       .destination_port = 443};

	PacketRoute walk()
	{
		const RoutingContext routing{config.dataplane, facts, routes, watch};
		auto path = find_ingress(question, routing);
		REQUIRE(path);
		if (!path->stop)
			path = find_egress(question, routing, std::move(*path));
		REQUIRE(path);
		return *path;
	}
	std::string stopped(nw_verdict verdict)
	{
		const PacketRoute path = walk();
		REQUIRE(path.stop);
		CHECK(path.stop->verdict == verdict);
		return path.stop->why;
	}
};

} // namespace

TEST_CASE_FIXTURE(Bench, "a forwarded packet is reported with its ports, gateway and new source")
{
	const PacketRoute path = walk();
	CHECK_FALSE(path.stop);
	CHECK(path.ingress == "in0");
	CHECK(path.egress == "out0");
	CHECK(path.gateway == "203.0.113.9");
	CHECK(path.external_address == "203.0.113.1");
	config.dataplane.snat_mode = NW_SNAT_NONE;
	routes.elsewhere->gateway = {};
	CHECK(walk().external_address.empty());
	CHECK(walk().gateway.empty());
}

TEST_CASE_FIXTURE(Bench, "a port without our program gives its packets to the host, which forwards none")
{
	facts[0].has_xdp = false;
	CHECK(stopped(NW_VERDICT_passed_to_kernel) ==
	      "no XDP program on in0: its packets go to the kernel, which does not forward them");
}

TEST_CASE_FIXTURE(Bench, "a packet without a next hop is dropped with a reason")
{
	routes.gateway = NeighbourState::failed;
	CHECK(stopped(NW_VERDICT_dropped_no_next_hop) == "gateway 203.0.113.9 does not answer ARP on out0");
	routes.elsewhere->gateway = {};
	CHECK(stopped(NW_VERDICT_dropped_no_next_hop) == "198.51.100.7 does not answer ARP on out0");
	routes.elsewhere = Route{"eth0", 9, ipv4(0x0a090001)};
	CHECK(stopped(NW_VERDICT_dropped_no_next_hop) ==
	      "the route to 198.51.100.7 leaves by eth0, which is not a data port");
	routes.elsewhere.reset();
	CHECK(stopped(NW_VERDICT_dropped_no_next_hop) == "no route to 198.51.100.7");
}

TEST_CASE_FIXTURE(Bench, "a gateway that failed /ready also counts as silent while it is probed again")
{
	(void)watch.is_silent(*routes.elsewhere, NeighbourState::failed, {});
	routes.gateway = NeighbourState::resolving;
	CHECK(stopped(NW_VERDICT_dropped_no_next_hop) == "gateway 203.0.113.9 does not answer ARP on out0");
	routes.gateway = NeighbourState::usable;
	CHECK_FALSE(walk().stop);
}

TEST_CASE_FIXTURE(Bench, "a packet that is routed back inside, or has no return route, is dropped")
{
	routes.elsewhere = Route{"in0", 2, ipv4(0x0a000009)};
	CHECK(stopped(NW_VERDICT_dropped_east_west) == "the route to 198.51.100.7 uses the inside port in0");
	routes.elsewhere = Route{"out0", 3, FakeRoutes::gateway_address};
	question.source = ipv4(0x0a090909);
	CHECK(stopped(NW_VERDICT_dropped_wrong_side) ==
	      "no inside port has a route to 10.9.9.9: replies could not be delivered");
}

TEST_CASE_FIXTURE(Bench, "a link that is down or a missing SNAT address stops a packet")
{
	facts[1].has_carrier = false;
	CHECK(stopped(NW_VERDICT_dropped_no_next_hop) ==
	      "interface out0 has no carrier: check the cable or virtual link");
	facts = two_ports();
	facts[0].has_carrier = false;
	CHECK(stopped(NW_VERDICT_dropped_no_next_hop) ==
	      "interface in0 has no carrier: check the cable or virtual link");
	facts = two_ports();
	facts[1].addresses.clear();
	CHECK(stopped(NW_VERDICT_dropped_no_snat_address) == "no SNAT address on out0 yet");
}
