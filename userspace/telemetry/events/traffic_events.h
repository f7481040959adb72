// Defines the events of XDP, the poller and the proxy. Each TrafficEvent has its group and rule names.
#pragma once

#include "base/clock.h"
#include "base/unix_time.h"
#include "dataplane/events/traffic_event.h"

#include <functional>

namespace neuwerk::v1 {
class EventBatch;
class ProxyRequest;
} // namespace neuwerk::v1

namespace neuwerk::telemetry {

// Returns when the connection of an event began. An event without a time is taken to happen now.
[[nodiscard]] inline Instant start_of(const dataplane::TrafficEvent &event)
{
	using std::chrono::milliseconds;
	const Instant time =
		event.time_ns != 0 ? Instant(std::chrono::nanoseconds(event.time_ns))
				   : SystemClock().now() -
					     milliseconds(event.time_ms != 0 ? unix_ms() - event.time_ms : 0);
	// A duration can be rounded up, which would put a connection before its own lookup.
	return time - milliseconds(std::max<std::uint64_t>(event.duration_ms, 1) - 1);
}

// Describes a listed flow as if it ended now, for the functions that name its server and its client.
[[nodiscard]] inline dataplane::TrafficEvent listed_flow(const model::Packet &first, std::uint64_t age_ms)
{
	return {.kind = NW_EVENT_flow_ended, .packet = first, .duration_ms = age_ms};
}

// A flow started or ended, a connection was denied, or a source was throttled. Denied packets are only
// sampled here. If `count` exceeds 1, the event represents that many flows of one rule and has the addresses
// of the first.
struct LiveTraffic {
	const dataplane::TrafficEvent &event;
	std::uint64_t count = 1;
};

// XDP counted this many denied or audited packets in one entry of the map `denials`.
struct DeniedPackets {
	const dataplane::TrafficEvent &last;
	std::uint64_t count;
};

// The proxy allowed this many requests and relayed connections by one rule.
struct ProxiedConnections {
	std::string_view group, rule;
	std::uint64_t count;
};

// The proxy has connected a client to a server. It reports each pair once in a batch.
struct ProxiedContact {
	Address client, server;
};

// A request or tunnel through the proxy has ended. The proxy reports these only if there is a subscriber.
struct ProxiedRequest {
	const v1::ProxyRequest &request;
	std::string_view group, rule;
};

// The proxy allowed a connection to an entry of a threat feed. The kind and the verdict have no meaning.
struct WatchedConnection {
	const dataplane::TrafficEvent &event;
};

// These are the next records in the backlog of the poller or the proxy. TrafficDecoder reads them.
struct BacklogBatch {
	const v1::EventBatch &batch;
};

struct Totals {
	std::uint64_t packets = 0, frame_bytes = 0;
};

// A flow at its start, at its end, or in a list of open flows. Times are Unix times.
struct FlowRecord {
	Endpoint inside, remote, external; // Without translation, `external` has the address of `inside`.
	std::uint8_t protocol = 0;
	bool is_inbound = false, is_internal = false, is_translated = false;
	Totals out, in;
	std::int64_t time_ms = 0, start_ms = 0, last_packet_ms = 0;
};

// A flow has started or ended. Unlike LiveTraffic, this comes from a backlog, which has every flow.
struct FlowChange {
	FlowRecord flow;
	bool is_end;
	std::uint8_t end_reason;                        // one of NW_END_REASONS
	std::function<dataplane::TrafficEvent()> named; // adds the server, group and rule names, at a cost
};

// Denied or audited traffic. Each packet is in one record only.
struct DenialRecord {
	enum class Kind {
		sample,       // one packet, with its client
		aggregate,    // packets without a sample; the source is the last client of their destination
		unattributed, // packets that did not fit in the map `denials`; the event has only a time
		throttled,    // a source exceeded a limit; its packets are not counted
		connection,   // a TLS connection or an HTTP request
	};
	Kind kind;
	const dataplane::TrafficEvent &event; // with its time, group name and rule name
	std::uint64_t count = 1;
};

// All records of one batch of a backlog have been published.
struct BatchEnded {
	std::uint64_t lost_count; // The backlog has dropped these events before the batch.
};

} // namespace neuwerk::telemetry
