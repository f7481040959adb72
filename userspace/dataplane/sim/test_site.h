// Sets up a simulated site for tests: clients in 10.0.0.0/24 and 10.0.1.0/24, and three external addresses.
#pragma once

#include "dataplane/flows/test_world.h"
#include "dataplane/sim/sim.h"
#include "policy/policy.h"

#include <doctest/doctest.h>

namespace neuwerk::dataplane::test {

// The outcome of one packet.
struct Delivery {
	nw_verdict verdict; // the last one
	bool is_forwarded = false;
	std::uint8_t port = 0;
	Frame frame = {}; // as it was sent on
	std::vector<std::uint8_t> bytes = {};
	std::vector<Made> answers = {};
};

inline Frame reply_to(Frame frame, std::uint8_t tcp_flags = NW_SEEN_SYN | NW_SEEN_ACK)
{
	std::swap(frame.source, frame.destination);
	std::swap(frame.source_port, frame.destination_port);
	frame.tcp_flags = tcp_flags;
	return frame;
}

class Site {
public:
	static constexpr nw_timeouts timeouts{200, 20, 40, 30, 60, 10, 30};

	// Without pools, all clients use the first address. The group `second` has pool 1.
	explicit Site(nw_nat_config nat = {}, std::uint32_t flow_lines = 4096) : sim(spec_of(nat, flow_lines))
	{
	}

	void apply(const std::string &yaml)
	{
		const auto parsed = policy::parse(yaml, policy::Syntax::yaml);
		REQUIRE_MESSAGE(parsed, (parsed ? "" : parsed.error().what));
		const auto compiled = policy::compile(
			*parsed, {.internal = {{ipv4(0x0a000000), 8}}, .nat_groups = {"second"}}, {});
		REQUIRE(compiled);
		REQUIRE(sim.publish(*compiled));
	}

	// By default, the packet arrives on the side of its source.
	Delivery send(const Frame &frame, std::optional<std::uint8_t> port = {})
	{
		const std::uint8_t ingress =
			port.value_or(frame.source >> 24 == 10 ? inside_port : outside_port);
		return send_bytes(bytes_of(frame, ingress), ingress);
	}

	Delivery send_bytes(std::vector<std::uint8_t> bytes, std::uint8_t ingress)
	{
		Reaction reaction = sim.receive(ingress, bytes);
		Delivery delivery{.verdict = reaction.poller == NW_VERDICT_COUNT ? reaction.xdp
										 : reaction.poller,
				  .answers = std::move(reaction.made)};
		std::ranges::move(sim.take_frames(), std::back_inserter(delivery.answers));
		if (!reaction.egress_port)
			return delivery;
		const Seen seen = look(bytes);
		const nw_tuple &tuple = seen.packet.tuple;
		if (!seen.checksums_hold && !nw_is_tunnel(tuple.protocol))
			FAIL("a forwarded packet has a wrong checksum");
		delivery.is_forwarded = true;
		delivery.port = *reaction.egress_port;
		delivery.frame = {NW_HOST32(tuple.source.word_be[3]), NW_HOST32(tuple.destination.word_be[3]),
				  NW_HOST16(tuple.source_port_be), NW_HOST16(tuple.destination_port_be),
				  tuple.protocol};
		delivery.bytes = std::move(bytes);
		return delivery;
	}

	Sim sim;

private:
	static SimSpec spec_of(nw_nat_config nat, std::uint32_t flow_lines)
	{
		const World world;
		const std::vector externals{ipv4(external), ipv4(external + 1), ipv4(external + 2)};
		if (nat.pool[0] == 0)
			nat.pool[0] = nat.pool[1] = 1;
		SimSpec spec{.ports = {world.config->port[inside_port], world.config->port[outside_port]},
			     .settings = {.snat_mode = NW_SNAT_STATIC,
					  .own_addresses = externals,
					  .external = externals,
					  .timeouts = timeouts,
					  .nat = nat},
			     .flow_lines = flow_lines,
			     .default_hop = world.hops[outside_hop]};
		for (std::uint32_t host = 0; host < 512; host++)
			spec.hops[ipv4(0x0a000000 + host)] = world.hops[inside_hop];
		return spec;
	}
};

// Returns a policy with a group for each inside network. Both have the same rules.
inline std::string site_policy(const std::string &rules = "", const std::string &inbound = "")
{
	const auto group = [&](const std::string &id, const std::string &network) {
		return "- {id: " + id + ", mode: enforce, sources: {cidrs: [" + network +
		       "]}, default_action: allow, rules: [" + rules + "]}\n";
	};
	return "source_groups:\n" + group("first", "10.0.0.0/24") + group("second", "10.0.1.0/24") +
	       "inbound: [" + inbound + "]\n";
}

} // namespace neuwerk::dataplane::test
