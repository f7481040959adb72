// Describes an event of XDP, the poller or the proxy with typed addresses and times.
#pragma once

#include "abi/event.h"
#include "abi/verdict.h"
#include "policy/model/packet.h"

#include <optional>
#include <string>

namespace neuwerk::v1 {
class Event;
}

namespace neuwerk::dataplane {

// The members mean the same as the fields of v1::Event.
struct TrafficEvent {
	std::uint8_t kind = NW_EVENT_COUNT;      // enum nw_event_kind
	std::uint8_t verdict = NW_VERDICT_COUNT; // one of NW_VERDICTS
	std::uint32_t generation = 0, group = 0, rule = 0;
	model::Packet packet{.icmp_type = 0};
	std::optional<Address> external_address; // none: not translated
	std::uint16_t external_port = 0;
	std::uint64_t time_ns = 0; // CLOCK_MONOTONIC; 0: unknown
	std::int64_t time_ms = 0;  // Unix time; 0: unknown
	std::uint64_t lost = 0;
	std::uint64_t packets_out = 0, bytes_out = 0, packets_in = 0, bytes_in = 0, duration_ms = 0;
	std::string reason, direction, server_name, detail, method, path;
	std::string group_name, rule_name, hostname; // set by neuwerkd
	bool has_short_time = false;                 // The proxy's times are printed without trailing zeros.

	[[nodiscard]] bool is_flow() const
	{
		return kind == NW_EVENT_flow_started || kind == NW_EVENT_flow_ended;
	}
	[[nodiscard]] bool is_tls_denial() const
	{
		return kind == NW_EVENT_tls_denied || kind == NW_EVENT_name_mismatch;
	}
	// Returns whether a denial was only recorded, and the traffic passed.
	[[nodiscard]] bool is_audited() const
	{
		return kind == NW_EVENT_audited || verdict == NW_VERDICT_forwarded_by_poller ||
		       verdict == NW_VERDICT_passed_to_proxy;
	}
	[[nodiscard]] bool is_icmp() const;
};

[[nodiscard]] v1::Event to_message(const TrafficEvent &event);
// Reads a message of the proxy, or of a poller that sends no batches. An invalid address becomes 0.0.0.0.
[[nodiscard]] TrafficEvent from_message(const v1::Event &message);

} // namespace neuwerk::dataplane
