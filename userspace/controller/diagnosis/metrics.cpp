// Puts the sections of the metrics page in order.
#include "controller/diagnosis/metrics.h"

#include "controller/diagnosis/metrics_sections.h"

namespace neuwerk::daemon {

std::string metrics_text(const Numbers &numbers)
{
	MetricsPage page;
	add_dataplane_metrics(page, numbers);
	page.counter("poller_restarts_total", numbers.poller_restarts,
		     "Times that neuwerkd lost its poller.");
	page.family("policy_applies_total", MetricType::counter, "Policy changes by outcome.");
	page.add(static_cast<double>(numbers.policy_applies_ok), {{"result", "ok"}});
	page.add(static_cast<double>(numbers.policy_applies_failed), {{"result", "refused"}});
	page.gauge("node_ready", numbers.ready ? 1 : 0, "1 while /ready answers 200.");
	page.gauge("dhcp_lease_active", numbers.dhcp_lease_expiry_s != 0 ? 1 : 0,
		   "1 while a data port has an IPv4 address with a limited lifetime.");
	page.gauge("dhcp_lease_expiry_epoch", static_cast<double>(numbers.dhcp_lease_expiry_s),
		   "Unix time at which the first such address expires; 0: none.");
	add_request_metrics(page, numbers.tally);
	page.gauge("policy_committed_version", static_cast<double>(numbers.policy_committed),
		   "Newest revision of the policy that this node knows.");
	page.gauge("policy_applied_version", static_cast<double>(numbers.policy_applied),
		   "Policy revision that this node enforces.");
	if (numbers.store) {
		add_consensus_metrics(page, *numbers.store);
		add_store_metrics(page, *numbers.store);
	}
	if (numbers.cluster)
		add_cluster_metrics(page, *numbers.cluster);
	if (numbers.audit)
		add_audit_metrics(page, *numbers.audit);
	return page.text();
}

} // namespace neuwerk::daemon
