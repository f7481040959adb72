// Chooses the next hops of a flow, and checks them against the sides and the uplinks' addresses.
#pragma once

#include "dataplane/flows/tracker.h"

namespace neuwerk::dataplane {

// Returns whether the flow's source address, translated or not, may be sent through this port.
[[nodiscard]] bool may_leave_through(const nw_config &config, std::uint8_t port, const nw_flow_line &flow);
// Returns the first uplink that has this external address.
[[nodiscard]] std::uint8_t uplink_of_external(const nw_config &config, std::uint8_t external);

struct FlowRoutes {
	const DataplaneMemory &memory;
	NextHops &next_hops;

	// An unresolved next hop has its port too.
	[[nodiscard]] std::uint8_t port_of(std::uint16_t hop) const;
	// `inside_port` and `remote_port` are the ports on which the packets of the two hosts arrive. A next
	// hop of 0 means that there is no route.
	[[nodiscard]] bool is_behind_uplink(const nw_flow_line &flow, std::uint8_t inside_port) const;
	// The replies of an inbound flow leave through `remote_port`, as long as that has a route.
	[[nodiscard]] std::uint16_t towards_remote(const nw_flow_line &flow, std::uint8_t inside_port,
						   std::optional<std::uint8_t> remote_port) const;
	[[nodiscard]] std::uint16_t towards_inside(const nw_flow_line &flow, std::uint8_t remote_port) const;
	// Whether the route has moved to an uplink that does not have the flow's address.
	[[nodiscard]] bool has_lost_uplink(const nw_flow_line &out, std::uint8_t inside_port) const;
	// Whether the source of a first packet belongs to another port. `back` is the next hop towards it.
	[[nodiscard]] bool is_spoofed(const nw_flow_line &flow, std::uint16_t back,
				      std::uint8_t ingress) const;
	// NW_UNDECIDED means that the next hop takes a packet of this size.
	[[nodiscard]] Outcome check(std::uint16_t index, nw_side wrong_side, std::uint16_t ip_bytes) const;
};

} // namespace neuwerk::dataplane
