// Encodes flow records (RFC 7011) and NAT session records (RFC 8158).
#pragma once

#include "base/ip.h"
#include "features/logs/outputs/writer.h"

namespace neuwerk::logs {

// The headers of a packet before and after translation. Only IPv4 is translated.
struct Translation {
	Endpoint source, destination, post_source, post_destination;
	std::uint8_t protocol;
	std::uint32_t ingress_ifindex = 0, egress_ifindex = 0;
};

enum class EndReason : std::uint8_t {
	idle_timeout = 1,
	active_timeout,
	end_detected,
	forced,
	lack_of_resources
};
enum class NatEvent : std::uint8_t { session_create = 4, session_delete };

// The traffic of one direction since its previous record.
struct FlowDelta {
	Translation headers;
	std::uint64_t packets, octets;
	std::int64_t start_ms, end_ms;
	EndReason reason = EndReason::forced;
	bool is_from_initiator;
};

[[nodiscard]] Record ipfix_flow(const FlowDelta &flow);
[[nodiscard]] Record ipfix_nat(const Translation &headers, NatEvent event, std::int64_t time_ms);

} // namespace neuwerk::logs
