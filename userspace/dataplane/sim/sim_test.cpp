// Tests that the simulator, which has no proxy, lets no payload pass a TLS rule.
#include "dataplane/sim/sim.h"

#include "dataplane/flows/test_world.h"
#include "dataplane/inspector/segment.h"
#include "policy/policy.h"

#include <doctest/doctest.h>

namespace neuwerk::dataplane::test {

TEST_CASE("the simulator holds a connection that reaches a TLS rule, and then resets both ends")
{
	const World world;
	Sim sim({.ports = {world.config->port[inside_port], world.config->port[outside_port]},
		 .settings = {.snat_mode = NW_SNAT_NONE},
		 .hops = {{ipv4(client), world.hops[inside_hop]}},
		 .default_hop = world.hops[outside_hop]});
	const auto parsed =
		policy::parse("source_groups: [{id: g, mode: enforce, sources: {cidrs: [10.0.0.0/24]}, "
			      "rules: [{id: r, action: allow, match: {tls: {sni: [a.test]}}}]}]",
			      policy::Syntax::yaml);
	REQUIRE(parsed);
	REQUIRE(sim.publish(*policy::compile(*parsed, {}, {})));
	const auto send = [&](std::uint8_t port, __u8 flags, const std::string &payload) {
		const nw_address inside = nw_mapped_ipv4(NW_BE32(client)),
				 remote = nw_mapped_ipv4(NW_BE32(server));
		const Segment segment{
			.ethernet = {.destination = {2, 0, 0, 0, 0, static_cast<__u8>(port + 1)}},
			.tuple = port == inside_port ? nw_tuple{inside, remote, 1, 2}
						     : nw_tuple{remote, inside, 2, 1},
			.tcp = {.sequence_be = NW_BE32(flags & NW_SEEN_SYN ? 0 : 1),
				.acknowledgement_be = NW_BE32(1),
				.flags = flags},
			.payload = payload};
		std::vector<std::uint8_t> frame = segment.frame();
		return sim.receive(port, frame).poller;
	};
	CHECK(send(inside_port, NW_SEEN_SYN, "") == NW_VERDICT_forwarded_by_poller);
	CHECK(send(outside_port, NW_SEEN_SYN | NW_SEEN_ACK, "") == NW_VERDICT_forwarded_by_poller);
	CHECK(send(inside_port, NW_SEEN_ACK, "GET /") == NW_VERDICT_held_for_tls);
	sim.advance(2 * second_ns);
	std::vector<Made> resets = sim.take_frames();
	REQUIRE(resets.size() == 2);
	for (Made &reset : resets)
		CHECK(look(reset.frame).packet.tcp_flags == (NW_SEEN_RST | NW_SEEN_ACK));
	CHECK(sim.poller_verdicts()[NW_VERDICT_dropped_no_proxy].packets == 1);
	sim.advance(4 * second_ns);
	CHECK(sim.active_flows() == 0);
}

} // namespace neuwerk::dataplane::test
