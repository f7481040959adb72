// Indexes the mappings by external port and by inside endpoint.
#include "dataplane/flows/mappings.h"

#include "abi/flow_role.h"
#include "path/packet.h"

namespace neuwerk::dataplane {

Mappings::Pool &Mappings::pool_of(const nw_flow_line &flow) const
{
	return pools_[flow.external % NW_EXTERNAL_LIMIT * 2 + (flow.protocol == NW_PROTOCOL_TCP)];
}

std::uint64_t Mappings::endpoint_of(const nw_flow_line &flow) const
{
	return fingerprint_of(seed_, flow.inside,
			      std::uint64_t{flow.inside_port_be} << 16 | std::uint64_t{flow.protocol} << 8 |
				      flow.external);
}

std::optional<std::uint32_t> Mappings::port_of(const nw_flow_line &flow) const
{
	const InsideEndpoint &endpoint = endpoints_.find(endpoint_of(flow));
	return endpoint.fingerprint != 0 ? std::optional(endpoint.port) : std::nullopt;
}

std::uint32_t Mappings::count(const nw_flow_line &flow) const
{
	return pool_of(flow).count;
}

const PortMap &Mappings::taken_ports(const nw_flow_line &flow) const
{
	return pool_of(flow).taken;
}

bool Mappings::is_taken(const nw_flow_line &flow, std::uint32_t port) const
{
	return pool_of(flow).ports[port].flows != 0;
}

nw_flow_line Mappings::with_last_remote(nw_flow_line flow, std::uint32_t port) const
{
	flow.remote.word_be[3] = pool_of(flow).ports[port].remote_be;
	flow.remote_port_be = pool_of(flow).ports[port].remote_port_be;
	return flow;
}

// Port forwards, and flows from before a change of the mode, can share a port. The first outbound flow owns
// it.
void Mappings::add(const nw_flow_line &flow, std::uint32_t port, bool is_in_range)
{
	Pool &pool = pool_of(flow);
	Port &entry = pool.ports[port];
	if (entry.flows++ == 0) {
		pool.count += is_in_range;
		pool.taken.set(port, true);
	}
	entry.remote_be = flow.remote.word_be[3];
	entry.remote_port_be = flow.remote_port_be;
	if (entry.owner == 0 && !(flow.zone & NW_FLOW_INBOUND) && !port_of(flow)) {
		entry.owner = endpoint_of(flow);
		endpoints_.add_flow(entry.owner).port = port;
	}
}

void Mappings::remove(const nw_flow_line &flow, std::uint32_t port, bool is_in_range)
{
	Pool &pool = pool_of(flow);
	Port &entry = pool.ports[port];
	if (--entry.flows != 0)
		return;
	pool.count -= is_in_range;
	pool.taken.set(port, false);
	if (entry.owner != 0)
		endpoints_.remove_flow(std::exchange(entry.owner, 0));
}

} // namespace neuwerk::dataplane
