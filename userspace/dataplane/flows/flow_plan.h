// Derives the entry of a new flow from its first packet, and the deciding rule from an entry.
#pragma once

#include "dataplane/flows/flow_rules.h"
#include "dataplane/flows/tracker.h"

namespace neuwerk::dataplane {

// Returns the outbound entry that most flows get: with their own port, at the first external address.
[[nodiscard]] nw_flow_line egress_flow(const nw_tuple &tuple, const nw_config &config);

// Returns the outbound entry for a packet that the inbound rule with this index allows. Returns nothing if
// the policy or the external addresses have changed since.
[[nodiscard]] std::optional<nw_flow_line> inbound_flow(const DataplaneMemory &memory, const nw_tuple &tuple,
						       std::uint32_t generation, std::uint32_t rule);

[[nodiscard]] std::optional<std::uint8_t> index_of_external(const nw_config &config,
							    const nw_address &address);

// Returns whether only a rule for internal traffic can allow this destination.
[[nodiscard]] bool is_internal(const DataplaneMemory &memory, std::uint32_t generation,
			       const nw_address &destination);

// Returns the port forward that the active policy has for a packet to an external address.
[[nodiscard]] std::optional<FlowRule> forward_of(const DataplaneMemory &memory, const nw_tuple &tuple);

// Returns the rule that decides on a flow in the active policy, or nothing if only a TLS rule can. Any thread
// may call this.
[[nodiscard]] std::optional<FlowRule> rule_of(const DataplaneMemory &memory, const nw_flow_line &flow);

} // namespace neuwerk::dataplane
