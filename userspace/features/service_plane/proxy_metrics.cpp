// Lists the metric families of the service plane. The counters start at zero with each proxy process.
#include "features/service_plane/proxy_metrics.h"

#include "policy/inspection/reason.h"

#include <initializer_list>

namespace neuwerk::daemon {

namespace {

void add_labelled(MetricsPage &page, std::string_view name, std::string_view help, const std::string &label,
		  std::initializer_list<std::pair<const char *, std::uint64_t>> series)
{
	page.family(name, MetricType::counter, help);
	for (const auto &[value, count] : series)
		page.add(static_cast<double>(count), {{label, value}});
}

} // namespace

void add_proxy_metrics(MetricsPage &page, const v1::ProxyStatus &status, const ProxySupervision &supervision)
{
	page.gauge("proxy_up", supervision.is_serving ? 1 : 0, "1 while neuwerk-proxy serves.");
	page.counter("proxy_restarts_total", supervision.restart_count, "Restarts of neuwerk-proxy.");
	page.gauge("proxy_open_connections", static_cast<double>(status.open_connections()),
		   "Client connections that the proxy has open.");
	add_labelled(page, "proxy_connections_total", "Connections that the proxy has served.", "mode",
		     {{"intercepted", status.intercepted()},
		      {"relayed", status.relayed()},
		      {"plain_http", status.plain_http()}});
	for (const char *name : {"proxy_requests_total", "svc_http_requests_total"})
		add_labelled(page, name, "HTTP requests that the proxy has evaluated.", "decision",
			     {{"allow", status.allowed_requests()}, {"deny", status.denied_requests()}});
	add_labelled(page, "proxy_bytes_total", "Bytes that the proxy has forwarded.", "direction",
		     {{"to_server", status.bytes_to_servers()}, {"to_client", status.bytes_to_clients()}});
	page.family("proxy_refusals_total", MetricType::counter,
		    "Connections and requests that the proxy has refused.");
	for (int reason = 1; reason < std::ssize(inspection::reason_rows); reason++) {
		std::uint64_t count = reason < status.refusals_size() ? status.refusals(reason) : 0;
		if (static_cast<inspection::Reason>(reason) == inspection::Reason::no_proxy)
			count += supervision.reset_count;
		page.add(static_cast<double>(count),
			 {{"reason", std::string(inspection::reason_rows[reason].name)}});
	}
	page.counter("proxy_certificates_generated_total", status.leaves_made(),
		     "Server certificates that the proxy has signed.");
	page.counter("proxy_probes_total", status.probes(),
		     "Handshakes made to read a server's certificate.");
	page.counter("proxy_events_lost_total", status.events_lost(),
		     "Events and rule hits that did not fit in the proxy's queue.");
}

} // namespace neuwerk::daemon
