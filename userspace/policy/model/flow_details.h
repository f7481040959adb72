// Describes what a flow event carries beside its nw_event.
#pragma once

#include "abi/flow_role.h"

#include <cstdint>

namespace neuwerk::model {

// EventBatch.flow_details holds these bytes.
struct FlowDetails {
	std::uint32_t external_be = 0; // the IPv4 address; 0: not translated
	std::uint32_t role = 0;        // bits of abi/flow_role.h
	std::uint32_t age_ms = 0;      // at the time of the event; it wraps after 49 days
	std::uint32_t idle_ms = 0;     // since the last packet, to about a second
};
static_assert(sizeof(FlowDetails) == 16, "another release may read it");

[[nodiscard]] constexpr const char *direction_name(std::uint32_t role)
{
	if (role & NW_FLOW_HAIRPIN)
		return "hairpin";
	if (role & NW_FLOW_INBOUND)
		return "inbound";
	return role & NW_FLOW_INTERNAL ? "internal" : "outbound";
}

} // namespace neuwerk::model
