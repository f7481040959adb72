// Predicts how an allowed packet is forwarded, from the current ports, routes and addresses.
#pragma once

#include "controller/host/surroundings.h"
#include "controller/host/way_out.h"

#include <optional>
#include <string>

namespace neuwerk::daemon {

struct PacketWay {
	struct Stop {
		nw_verdict verdict;
		std::string why; // for an operator; names the ports and addresses
	};
	std::string ingress;          // the ingress port; empty: no port reaches the source
	std::string egress;           // the egress port; empty: none
	std::string gateway;          // empty with an egress: the destination itself is the neighbour
	std::string external_address; // the source after SNAT; empty: unchanged, or not known yet
	std::optional<Stop> stop;     // nullopt: no known reason for a drop
};

struct Grounds {
	const DataplaneConfig &config;
	const Facts &facts;
	Routes &routes;
	const GatewayWatch &gateways;
};

// The index of the port on which a packet for this host arrives, by the route to its source. Host services
// depend on that port. nullopt: the packet is not for this host, or no data port reaches its source.
[[nodiscard]] std::optional<std::uint32_t> host_ingress(const model::Packet &question,
							const Grounds &grounds);

// Finds the ingress port. It sets `stop` if no Neuwerk program would see the packet, regardless of the
// policy.
[[nodiscard]] Result<PacketWay> way_in(const model::Packet &question, const Grounds &grounds);

// Adds the egress port and next hop. The checks run in the poller's order (dataplane/flows/tracker.cpp), so
// the verdict matches the one that is counted.
[[nodiscard]] Result<PacketWay> way_through(const model::Packet &question, const Grounds &grounds,
					    PacketWay path);

// The same as host_ingress() for a packet to a SNAT address, or from an outside port to an inside host.
[[nodiscard]] std::optional<std::uint32_t> inbound_ingress(const model::Packet &question,
							   const Grounds &grounds);

// The same as way_through() for inbound and internal traffic. The destination is the inside host.
[[nodiscard]] Result<PacketWay> way_to_inside(const model::Packet &question, const Grounds &grounds);

} // namespace neuwerk::daemon
