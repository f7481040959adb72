// Remembers which inside endpoint has each external port, for endpoint-independent mapping (RFC 4787 REQ-1).
//
// A mapping lasts until the last flow on its port ends. The flow table has all facts, so a new poller
// rebuilds the mappings from it.
#pragma once

#include "dataplane/admission/fingerprint_table.h"
#include "dataplane/flows/port_maps.h"

namespace neuwerk::dataplane {

// All flows are translated TCP or UDP flows. Ports are given by their index (port_maps.h).
class Mappings {
public:
	explicit Mappings(std::uint64_t seed) : seed_(seed) {}

	// Returns the port of the flow's inside address and port.
	[[nodiscard]] std::optional<std::uint32_t> port_of(const nw_flow_line &flow) const;
	// These describe the flow's external address and protocol.
	[[nodiscard]] std::uint32_t count(const nw_flow_line &flow) const;
	[[nodiscard]] const PortMap &taken_ports(const nw_flow_line &flow) const;
	[[nodiscard]] bool is_taken(const nw_flow_line &flow, std::uint32_t port) const;
	// Returns `flow` with the remote endpoint of the newest flow on the port.
	[[nodiscard]] nw_flow_line with_last_remote(nw_flow_line flow, std::uint32_t port) const;

	void add(const nw_flow_line &flow, std::uint32_t port, bool is_in_range);
	void remove(const nw_flow_line &flow, std::uint32_t port, bool is_in_range);

private:
	struct Port {
		std::uint64_t owner; // the fingerprint of its InsideEndpoint, or 0
		std::uint32_t flows;
		__be32 remote_be;
		__be16 remote_port_be;
	};
	struct Pool {
		std::uint32_t count;
		PortMap taken;
		std::array<Port, external_port_count> ports;
	};
	struct InsideEndpoint {
		std::uint64_t fingerprint = 0;
		std::uint32_t flows = 0, port = 0;
	};
	static constexpr std::size_t pool_count = std::size_t{2} * NW_EXTERNAL_LIMIT;

	[[nodiscard]] Pool &pool_of(const nw_flow_line &flow) const;
	[[nodiscard]] std::uint64_t endpoint_of(const nw_flow_line &flow) const;

	std::uint64_t seed_;
	ZeroedArray<Pool> pools_{pool_count, pool_count};
	FingerprintTable<InsideEndpoint> endpoints_;
};

} // namespace neuwerk::dataplane
