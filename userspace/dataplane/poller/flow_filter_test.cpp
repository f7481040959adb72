// Tests the flow filter. A flow must match one value of each kind of criterion.
#include "dataplane/events/flow_filter.h"

#include "dataplane/flows/test_world.h"
#include "dataplane/poller/flow_rule_filter.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

namespace {

const std::vector<std::string> states = {"new",          "established", "syn_sent",
					 "syn_received", "established", "closing"};

// 10.0.0.5:40000 as 203.0.113.9:1024 to 198.51.100.7:443
nw_flow_line web()
{
	return {.protocol = NW_PROTOCOL_TCP,
		.inside = nw_mapped_ipv4(NW_BE32(client)),
		.remote = nw_mapped_ipv4(NW_BE32(server)),
		.inside_port_be = NW_BE16(40000),
		.remote_port_be = NW_BE16(443),
		.external_port_be = NW_BE16(1024),
		.external = 0};
}

FlowFilter filter(const v1::ListFlowsRequest &request)
{
	const auto read = FlowFilter::read(request, states);
	REQUIRE(read);
	return *read;
}

} // namespace

TEST_CASE("a flow is found by any of its addresses and ports, and by its protocol")
{
	const World world;
	const struct {
		std::vector<const char *> networks;
		std::vector<std::pair<std::uint32_t, std::uint32_t>> ports;
		std::vector<std::uint32_t> protocols;
		bool takes;
	} rows[] = {
		{{}, {}, {}, true},
		{{"10.0.0.5/32"}, {}, {}, true},
		{{"198.51.100.0/24"}, {}, {}, true},
		{{"203.0.113.9/32"}, {}, {}, true},
		{{"0.0.0.0/0"}, {}, {}, true},
		{{"10.0.0.6/32"}, {}, {}, false},
		{{"10.0.0.6/32", "10.0.0.0/24"}, {}, {}, true},
		{{}, {{443, 443}}, {}, true},
		{{}, {{30000, 50000}}, {}, true},
		{{}, {{1024, 1024}}, {}, true},
		{{}, {{80, 80}, {443, 443}}, {}, true},
		{{}, {{1, 442}}, {}, false},
		{{}, {}, {6}, true},
		{{}, {}, {17, 1}, false},
		{{"10.0.0.5/32"}, {{443, 443}}, {6}, true},
		{{"10.0.0.5/32"}, {{443, 443}}, {17}, false},
		{{"10.0.0.5/32"}, {{80, 80}}, {6}, false},
	};
	for (std::size_t i = 0; const auto &row : rows) {
		CAPTURE(i++);
		v1::ListFlowsRequest request;
		for (const char *network : row.networks)
			request.add_networks(network);
		for (const auto &[first, last] : row.ports) {
			v1::PortRange &range = *request.add_ports();
			range.set_first(first);
			range.set_last(last);
		}
		for (const std::uint32_t protocol : row.protocols)
			request.add_protocols(protocol);
		CHECK(filter(request).takes(web(), *world.config) == row.takes);
	}
	nw_flow_line routed = web();
	routed.external = NW_NOT_TRANSLATED;
	v1::ListFlowsRequest request;
	request.add_networks("203.0.113.9/32");
	CHECK_FALSE(filter(request).takes(routed, *world.config));
}

TEST_CASE("a state filter takes only existing flow states, and matches each number of a state")
{
	v1::ListFlowsRequest request;
	CHECK(filter(request).takes_state(0));
	request.add_states("established");
	const FlowFilter established = filter(request);
	CHECK(established.takes_state(1));
	CHECK(established.takes_state(4));
	CHECK_FALSE(established.takes_state(0));
	request.add_states("open");
	const auto refused = FlowFilter::read(request, states);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what ==
	      "no flow is in the state 'open': there are new, established, syn_sent, syn_received, closing");
	request.Clear();
	request.add_networks("10.0.0.5/8");
	CHECK_FALSE(FlowFilter::read(request, states));
}

TEST_CASE("a flow is found by the rule that currently allows it, until another policy is active")
{
	World world;
	const DataplaneMemory memory{world.config.get(), &world.active, world.nodes,
				     world.decisions,    world.lines,   world.hops};
	v1::ListFlowsRequest request;
	CHECK(FlowJudge(memory, request).takes(web()));
	v1::Decider &decider = *request.add_deciders();
	decider.set_group(0);
	decider.set_rule(7); // of every decision of World
	request.set_generation(world.active.generation);
	CHECK(FlowJudge(memory, request).takes(web()));
	decider.set_rule(8);
	decider.set_is_whole_group(true);
	CHECK(FlowJudge(memory, request).takes(web()));
	decider.set_is_whole_group(false);
	FlowJudge other(memory, request);
	CHECK_FALSE(other.takes(web()));
	CHECK_FALSE(other.is_outdated());
	world.deny();
	CHECK_FALSE(other.takes(web()));
	CHECK(other.is_outdated());
}
