// Lists the flows of the poller and the proxy, and counts those that have not ended.
#include "features/balancer/open_flows.h"

#include "controller/supervision/poller_client.h"
#include "dataplane/events/flow_filter.h"

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t datagram_idle_s = 30; // longer than the keepalive interval of WireGuard and QUIC

bool has_ended(const v1::Flow &flow, std::uint32_t idle_s)
{
	if (idle_s != 0 && flow.idle_seconds() >= idle_s)
		return true;
	return flow.protocol() == "tcp" ? flow.state() == "closing" : flow.idle_seconds() >= datagram_idle_s;
}

} // namespace

Result<std::uint64_t> count_open_flows(PollerLink &poller, std::uint64_t proxy_open_count,
				       std::uint32_t idle_s)
{
	NW_TRY(poller.status()); // Unlike the list, this call has a timeout.
	std::uint64_t count = 0;
	bool lists_proxied = false;
	NW_TRY(poller.list_flows({}, [&](const v1::Flow &flow) {
		lists_proxied = lists_proxied || flow.state() == dataplane::proxied_state;
		count += has_ended(flow, idle_s) ? 0 : 1;
		return count < open_flow_limit_count;
	}));
	return std::min(count + (lists_proxied ? 0 : proxy_open_count), open_flow_limit_count);
}

} // namespace neuwerk::daemon
