// Defines the events of XDP, the poller and the proxy. Each TrafficEvent has its group and rule names.
#pragma once

#include "abi/denial.h"
#include "dataplane/events/traffic_event.h"

namespace neuwerk::v1 {
class EventBatch;
class ProxyRequest;
} // namespace neuwerk::v1

namespace neuwerk::telemetry {

// A flow started or ended, a connection was denied, or a source was throttled. Denied packets are only
// sampled here. If `count` exceeds 1, the event represents that many flows of one rule and has the addresses
// of the first.
struct LiveTraffic {
	const dataplane::TrafficEvent &event;
	std::uint64_t count = 1;
};

// XDP counted this many denied or audited packets in one entry of the map `denials`.
struct DeniedPackets {
	const nw_denial &entry;
	const dataplane::TrafficEvent &last;
	std::uint64_t count;
};

// All DeniedPackets of one pass over the map have been published.
struct DenialRoundEnded {
	std::uint64_t overflow_packets; // These did not fit in the map.
};

// The proxy allowed this many requests and relayed connections by one rule.
struct ProxiedConnections {
	std::string_view group, rule;
	std::uint64_t count;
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

// These are the next records in the backlog of the poller or the proxy. Read them with for_each_record().
struct BacklogBatch {
	const v1::EventBatch &batch;
};

} // namespace neuwerk::telemetry
