// Applies the kernel's routes to flows.
#include "dataplane/flows/flow_routes.h"

#include "path/exempt.h"
#include "path/flow.h"
#include "policy/model/abi_address.h"

namespace neuwerk::dataplane {

bool may_leave_through(const nw_config &config, std::uint8_t port, const nw_flow_line &flow)
{
	const nw_port &egress = config.port[port];
	if (flow.external < NW_EXTERNAL_LIMIT)
		return !(egress.foreign_externals >> flow.external & 1);
	return egress.is_untranslated || egress.side == NW_SIDE_INSIDE || config.snat_mode == NW_SNAT_NONE ||
	       flow.zone & (NW_FLOW_INTERNAL | NW_FLOW_INBOUND) || nw_is_ipv6_address(&flow.remote) ||
	       nw_is_exempt(&config, &flow.remote);
}

std::uint8_t uplink_of_external(const nw_config &config, std::uint8_t external)
{
	for (std::uint8_t i = 0; i < config.port_count; i++)
		if (config.port[i].side & NW_SIDE_OUTSIDE &&
		    may_leave_through(config, i, {.zone = NW_FLOW_INBOUND, .external = external}))
			return i;
	return 0;
}

std::uint8_t FlowRoutes::port_of(std::uint16_t hop) const
{
	return hop < memory.hops.size() ? memory.hops[hop].port % NW_PORT_LIMIT : 0;
}

bool FlowRoutes::is_behind_uplink(const nw_flow_line &flow, std::uint8_t inside_port) const
{
	const std::uint16_t hop = next_hops.resolve_flow(flow, false, inside_port);
	return hop != 0 && memory.config->port[port_of(hop)].side == NW_SIDE_OUTSIDE;
}

std::uint16_t FlowRoutes::towards_remote(const nw_flow_line &flow, std::uint8_t inside_port,
					 std::optional<std::uint8_t> remote_port) const
{
	const std::uint16_t routed = next_hops.resolve_flow(flow, false, inside_port);
	if (!(flow.zone & NW_FLOW_INBOUND) || nw_is_exempt(memory.config, &flow.remote))
		return routed;
	const std::uint8_t port = port_of(routed);
	if (routed != 0 &&
	    (memory.config->port[port].side == NW_SIDE_INSIDE ||
	     (remote_port ? port == remote_port : may_leave_through(*memory.config, port, flow))))
		return routed;
	const std::uint16_t direct = next_hops.resolve_through(
		model::from_abi(flow.remote),
		remote_port.value_or(uplink_of_external(*memory.config, flow.external)));
	return direct != 0 ? direct : routed;
}

// The packets of a hairpin arrive on no uplink.
std::uint16_t FlowRoutes::towards_inside(const nw_flow_line &flow, std::uint8_t remote_port) const
{
	return flow.zone & NW_FLOW_HAIRPIN ? next_hops.resolve(model::from_abi(flow.inside))
					   : next_hops.resolve_flow(flow, true, remote_port);
}

bool FlowRoutes::has_lost_uplink(const nw_flow_line &out, std::uint8_t inside_port) const
{
	if (out.zone & NW_FLOW_HAIRPIN)
		return false;
	const std::uint16_t hop = towards_remote(out, inside_port, port_of(out.next_hop));
	return hop != 0 && (out.next_hop == 0 || port_of(hop) != port_of(out.next_hop)) &&
	       !may_leave_through(*memory.config, port_of(hop), out);
}

// A client behind a router may have several paths. A neighbour has one, and so has an exempt network.
bool FlowRoutes::is_spoofed(const nw_flow_line &flow, std::uint16_t back, std::uint8_t ingress) const
{
	if (back == 0 || flow.zone & NW_FLOW_HAIRPIN || port_of(back) == ingress)
		return false;
	return flow.zone & NW_FLOW_INBOUND ? nw_is_exempt(memory.config, &flow.remote)
					   : next_hops.is_direct(back, model::from_abi(flow.inside));
}

Outcome FlowRoutes::check(std::uint16_t index, nw_side wrong_side, std::uint16_t ip_bytes) const
{
	nw_next_hop hop{};
	if (index == 0 || index >= memory.hops.size())
		return {NW_VERDICT_dropped_no_next_hop};
	if (nw_read_sequenced(&memory.hops[index], &hop, NW_NEXT_HOP_WORDS) != NW_READ_stable ||
	    !hop.mtu_bytes)
		return {NW_VERDICT_dropped_no_next_hop, 0, index};
	if (hop.port >= NW_PORT_LIMIT)
		return {NW_VERDICT_dropped_no_next_hop};
	if (memory.config->port[hop.port].side == wrong_side)
		return {wrong_side == NW_SIDE_INSIDE ? NW_VERDICT_dropped_east_west
						     : NW_VERDICT_dropped_wrong_side};
	if (ip_bytes > hop.mtu_bytes)
		return {NW_VERDICT_dropped_too_big};
	return {NW_UNDECIDED};
}

} // namespace neuwerk::dataplane
