// Renders the counters of the proxy as metrics.
#pragma once

#include "controller/component/metrics_page.h"
#include "neuwerk/v1/proxy.pb.h"

namespace neuwerk::daemon {

// What neuwerkd knows about the proxy without asking it.
struct ProxySupervision {
	bool is_serving;
	std::uint64_t restart_count;
	std::uint64_t reset_count; // of connections that came while it did not run
};

void add_proxy_metrics(MetricsPage &page, const v1::ProxyStatus &status, const ProxySupervision &supervision);

} // namespace neuwerk::daemon
