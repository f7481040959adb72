// Evaluates and renders the checks of /ready.
#include "features/status/readiness.h"

#include "abi/flow_load.h"
#include "base/text.h"
#include "controller/component/metrics_page.h"

#include <boost/json.hpp>

#include <algorithm>
#include <string_view>

namespace neuwerk::daemon {

namespace {

constexpr std::string_view dataplane_check_names[] = {
	"dataplane_running", "dataplane_config", "policy_ready", "dns_allowlist", "service_plane", "draining",
	"xdp_attached",      "next_hop",         "takeover",     "pair",          "routing",       "geneve"};

Check flow_table_headroom(const HealthInputs &inputs)
{
	const std::uint64_t percent =
		inputs.flow_lines == 0 ? 0 : inputs.flow_lines_used * 100 / inputs.flow_lines;
	return {.name = "flow_table_headroom",
		.ok = percent < NW_TABLE_FULL_PERCENT(inputs.flow_lines),
		.detail = text(inputs.flow_lines_used, " of ", inputs.flow_lines, " entries in use (",
			       percent, " %)"),
		.gating = false};
}

Check xdp_attached(const HealthInputs &inputs)
{
	std::string names;
	for (const std::string &interface : inputs.detached)
		names += names.empty() ? interface : ", " + interface;
	std::string fault = inputs.port_fault;
	if (!names.empty())
		fault = text("no XDP program on ", names,
			     ": no traffic is forwarded there, and the host's services are not filtered",
			     fault.empty() ? ", reattaching shortly" : ": ", fault);
	return {"xdp_attached", fault.empty(), fault.empty() ? "on every data port" : fault};
}

Check next_hop(const EgressStatus &way)
{
	return {.name = "next_hop",
		.ok = way.fault.empty(),
		.detail = way.fault.empty() ? way.detail : way.fault,
		.is_warning = way.is_warning};
}

// A written policy that denies everything is ready. The built-in deny is not.
Check policy_check(const HealthInputs &inputs)
{
	const Replication &replication = inputs.replication;
	if (inputs.policy_ready && !inputs.is_unwritten)
		return {"policy_ready", true, text("generation ", inputs.generation)};
	std::string why = "everything is dropped";
	if (inputs.is_unwritten && replication.want != 0)
		why = text("revision ", replication.want, " is not active yet",
			   replication.reason.empty() ? "" : ": ", replication.reason);
	else if (inputs.is_unwritten)
		why += " until a first policy is written: neuwerkctl policy apply FILE";
	else if (inputs.generation != 0)
		why = "the previous policy stays active until the records are read";
	return {"policy_ready", false, "policy store not initialized: " + why};
}

Check cluster_check(const std::optional<ClusterHealth> &cluster)
{
	if (!cluster)
		return {"cluster", true, "standalone"};
	const std::string &warning = cluster->loss_warning;
	Check check{.name = "cluster",
		    .ok = cluster->fault.empty(),
		    .detail = warning.empty() ? cluster->cluster : warning,
		    .is_warning = !warning.empty(),
		    .losses_survived = cluster->losses_survived};
	if (!check.ok)
		check.detail = text("cluster membership not ready: ", cluster->fault);
	return check;
}

Check replication_check(const HealthInputs &inputs)
{
	const Replication &replication = inputs.replication;
	if (!inputs.cluster)
		return {"policy_replication", true, "standalone"};
	if (!replication.unread.empty())
		return {"policy_replication", false,
			text("policy replication unknown: have ", replication.have, ": ",
			     replication.unread)};
	const std::uint64_t want = std::max(replication.want, inputs.cluster->late_policy);
	if (replication.have == want && inputs.policy_ready)
		return {"policy_replication", true, text("revision ", replication.have)};
	return {"policy_replication", false,
		text("policy replication not caught up: have ", replication.have, ", want ", want,
		     replication.reason.empty() ? "" : ": ", replication.reason)};
}

Check certificate_check(const ClusterHealth &cluster)
{
	if (!cluster.certificate_fault.empty())
		return {"certificates", false, cluster.certificate_fault};
	return {.name = "certificates",
		.ok = true,
		.detail = cluster.certificates,
		.is_warning = cluster.certificate_warns};
}

Check clock_check(const ClockHealth &clock)
{
	return {"clock", clock.fault.empty(), clock.fault.empty() ? clock.detail : clock.fault};
}

Check storage_check(const StorageHealth &storage)
{
	constexpr std::uint64_t low_share = 10; // Warn below a tenth of the disk.
	const std::string space = text(storage.free_bytes, " bytes (", storage.free_bytes >> 20,
				       " MiB) are free of ", storage.total_bytes);
	const bool is_known = storage.total_bytes != 0;
	if (!storage.damage.empty())
		return {"storage", false, text("store corrupt: ", storage.damage)};
	if (is_known && storage.free_bytes < storage.free_bytes_min)
		return {"storage", false,
			text("storage full: ", space, ", writes need ", storage.free_bytes_min)};
	const bool is_low = is_known && storage.free_bytes < storage.total_bytes / low_share;
	return {.name = "storage",
		.ok = true,
		.detail = text(storage.is_slow ? "slow disk: writes take longer than a heartbeat; " : "",
			       is_low ? "nearly full: " : "", space),
		.is_warning = storage.is_slow || is_low};
}

} // namespace

std::vector<Check> checks_of(const HealthInputs &inputs)
{
	const std::string &poller = inputs.poller_error, &missing = inputs.missing;
	std::vector<Check> checks{
		{"dataplane_running", poller.empty(),
		 poller.empty() ? "the poller answers" : text("dataplane engine not running: ", poller)},
		{"dataplane_config", missing.empty(),
		 missing.empty() ? "every data port is up and has an address"
				 : text("missing dataplane config: ", missing)},
		policy_check(inputs),
		{"dns_allowlist", true, "no DNS proxy"},
		{"service_plane", true, "the proxy is not needed"},
		{"draining", !inputs.draining, inputs.draining ? "instance is draining" : "not draining"},
		cluster_check(inputs.cluster),
		replication_check(inputs),
	};
	checks.push_back(storage_check(inputs.storage));
	const std::string &pending_tasks = inputs.storage.pending_tasks;
	checks.push_back(
		{"start", pending_tasks.empty(), pending_tasks.empty() ? "complete" : pending_tasks});
	if (const auto &cluster = inputs.cluster) {
		checks.push_back(certificate_check(*cluster));
		checks.push_back(clock_check(cluster->clock));
	}
	checks.push_back(xdp_attached(inputs));
	checks.push_back(next_hop(inputs.egress_status));
	checks.push_back(flow_table_headroom(inputs));
	return checks;
}

bool is_ready(const std::vector<Check> &checks)
{
	return std::ranges::all_of(checks, [](const Check &check) { return check.ok || !check.gating; });
}

void leave_out_ports(std::vector<Check> &checks)
{
	std::erase_if(checks, [](const Check &check) {
		return check.name == "dataplane_config" || check.name == "xdp_attached" ||
		       check.name == "next_hop" || check.name == "flow_table_headroom";
	});
	checks.front() = {.name = "dataplane_running",
			  .ok = false,
			  .detail = "this node has no data ports",
			  .gating = false};
}

std::vector<Check> dataplane_checks(const std::vector<Check> &checks)
{
	std::vector<Check> chosen;
	for (const Check &check : checks)
		if (std::ranges::find(dataplane_check_names, check.name) != std::end(dataplane_check_names))
			chosen.emplace_back(check).gating = true;
	return chosen;
}

std::vector<Check> failover_checks(const std::vector<Check> &checks)
{
	std::vector<Check> chosen = dataplane_checks(checks);
	std::erase_if(chosen, [](const Check &check) {
		return check.name != "dataplane_running" && check.name != "policy_ready" &&
		       check.name != "xdp_attached" && check.name != "takeover";
	});
	return chosen;
}

std::string to_json(const std::vector<Check> &checks)
{
	boost::json::array list;
	for (const Check &check : checks) {
		const bool is_silent = check.ok && check.gating && !check.is_warning;
		list.push_back(
			{{"name", check.name},
			 {"ok", check.ok},
			 {"detail", is_silent ? boost::json::value() : boost::json::value(check.detail)}});
	}
	return boost::json::serialize(
		boost::json::object{{"ready", is_ready(checks)}, {"checks", std::move(list)}});
}

std::string to_metrics(const std::vector<Check> &checks)
{
	MetricsPage page;
	page.family("node_check_ok", MetricType::gauge, "1 while this check of /ready is ok.");
	for (const Check &check : checks)
		page.add(check.ok ? 1 : 0, {{"check", check.name}});
	page.family("node_check_warning", MetricType::gauge,
		    "1 while this check of /ready is ok, but warns.");
	for (const Check &check : checks)
		page.add(check.ok && check.is_warning ? 1 : 0, {{"check", check.name}});
	for (const Check &check : checks)
		if (check.losses_survived)
			page.gauge("cluster_losses_survived", static_cast<double>(*check.losses_survived),
				   "Additional voters that can fail without loss of quorum.");
	return page.text();
}

} // namespace neuwerk::daemon
