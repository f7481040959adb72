// Counts the flows that a drain waits for, including the connections through the proxy.
//
// 1. A TCP connection has ended after a reset, or a FIN in both directions.
// 2. UDP and ICMP have no end. Such a flow has ended after 30 seconds without a packet.
// 3. With balancer.drain_idle_secs, every flow has ended after that time without a packet.
#pragma once

#include "base/result.h"

#include <cstdint>

namespace neuwerk::daemon {

class PollerLink;

// Counting stops here, so that a drain of a busy node does not list millions of flows each second.
inline constexpr std::uint64_t open_flow_limit_count = 10'000;

// `proxy_open_count` is what the proxy has just reported. It counts if the proxy lists nothing, because a
// busy proxy that does not answer looks like a stopped one. Fails if the poller does not answer.
[[nodiscard]] Result<std::uint64_t> count_open_flows(PollerLink &poller, std::uint64_t proxy_open_count,
						     std::uint32_t idle_s);

} // namespace neuwerk::daemon
