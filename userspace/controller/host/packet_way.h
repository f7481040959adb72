// What becomes of a packet that the policy lets pass: the ports, routes and addresses on its way, as they are
// now.
#pragma once

#include "controller/host/surroundings.h"
#include "controller/host/way_out.h"

#include <optional>
#include <string>

namespace neuwerk::daemon {

struct PacketWay {
	struct Stop {
		nw_verdict verdict;
		std::string why; // for an operator, with the names of this case
	};
	std::string ingress;          // port that it comes in by; empty: none reaches its source
	std::string egress;           // port that it leaves by; empty: none
	std::string gateway;          // empty with an egress: the destination itself is the neighbour
	std::string external_address; // its source from there on; empty: as it is, or not known yet
	std::optional<Stop> stop;     // nullopt: nothing is known that would keep it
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

// Where it comes in. Stops it where no program of ours would see it, whatever the policy says.
[[nodiscard]] Result<PacketWay> way_in(const model::Packet &question, const Grounds &grounds);

// Where it goes on from there; in the order in which the poller asks (dataplane/flows/tracker.cpp), so that
// the verdict is the one that is counted.
[[nodiscard]] Result<PacketWay> way_through(const model::Packet &question, const Grounds &grounds,
					    PacketWay way);

// The same as host_ingress() for a packet to a SNAT address, or from an outside port to an inside host.
[[nodiscard]] std::optional<std::uint32_t> inbound_ingress(const model::Packet &question,
							   const Grounds &grounds);

// The same as way_through() for inbound and internal traffic. The destination is the inside host.
[[nodiscard]] Result<PacketWay> way_to_inside(const model::Packet &question, const Grounds &grounds);

} // namespace neuwerk::daemon
