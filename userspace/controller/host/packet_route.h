// Predicts how an allowed packet is forwarded, from the current ports, routes and addresses.
#pragma once

#include "controller/host/data_port_state.h"
#include "controller/host/egress_status.h"

#include <optional>
#include <string>

namespace neuwerk::daemon {

struct PacketRoute {
	struct Stop {
		nw_verdict verdict;
		std::string why; // for an operator; names the ports and addresses
	};
	std::string ingress;          // the ingress port; empty: no port reaches the source
	std::string egress;           // the egress port; empty: none
	std::string gateway;          // empty with an egress: the destination itself is the neighbour
	std::string external_address; // the source after SNAT; empty: unchanged, or not known yet
	Address masqueraded = {};     // the source that masquerade would take
	std::optional<Stop> stop;     // nullopt: no known reason for a drop
};

struct RoutingContext {
	const DataplaneConfig &config;
	const Facts &facts;
	Routes &routes;
	const GatewayWatch &gateways;
};

// The index of the port on which a packet for this host arrives, by the route to its source. Host services
// depend on that port. nullopt: the packet is not for this host, or no data port reaches its source.
[[nodiscard]] std::optional<std::uint32_t> host_ingress(const model::Packet &question,
							const RoutingContext &routing);

// Finds the ingress port. It sets `stop` if no Neuwerk program would see the packet, regardless of the
// policy.
[[nodiscard]] Result<PacketRoute> find_ingress(const model::Packet &question, const RoutingContext &routing);

// Adds the egress port and next hop. The checks run in the poller's order (dataplane/flows/tracker.cpp), so
// the verdict matches the one that is counted.
[[nodiscard]] Result<PacketRoute> find_egress(const model::Packet &question, const RoutingContext &routing,
					      PacketRoute path);

// The same as host_ingress() for a packet to a SNAT address, or from an outside port to an inside host.
[[nodiscard]] std::optional<std::uint32_t> inbound_ingress(const model::Packet &question,
							   const RoutingContext &routing);

// Whether an internal destination is reached through an uplink, by dataplane.nat.exempt.
[[nodiscard]] bool is_exempt_outside(const Address &destination, const RoutingContext &routing);

// The same as find_egress() for inbound and internal traffic. The destination is the inside host.
[[nodiscard]] Result<PacketRoute> find_inside_egress(const model::Packet &question,
						     const RoutingContext &routing);

} // namespace neuwerk::daemon
