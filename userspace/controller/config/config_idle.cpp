// Accepts the keys of the earlier Rust implementation that have no effect here, so that its files stay valid.
// Each such key gets a warning.
#include "controller/config/config_sections.h"

#include "base/text.h"

#include <algorithm>
#include <initializer_list>

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t thread_limit_count = 1024;
constexpr std::uint32_t period_limit_s = 86'400, sweep_limit_s = 3600;

struct IdleKey {
	std::string_view path, why;
};
constexpr std::string_view own_threads = "neuwerkd chooses its thread count automatically";
constexpr std::string_view no_polling = "Kubernetes sources follow a watch, without polling";
constexpr std::string_view no_cloud = "this build has no cloud integration";
constexpr std::string_view no_proxy = "Neuwerk is not an HTTP proxy: it filters packets on dataplane.ports";
constexpr std::string_view no_overlay = "Neuwerk terminates no overlay";
constexpr std::string_view host_network =
	"the host's network configuration gives the data ports their addresses";
constexpr std::string_view growing_table = "the flow table grows by itself, up to dataplane.flow_lines_max";
constexpr std::string_view other_engine = "it tunes the packet engine of the earlier implementation";
constexpr IdleKey idle_keys[] = {
	{"runtime.controlplane_worker_threads", own_threads},
	{"runtime.http_worker_threads", own_threads},
	{"runtime.kubernetes.reconcile_interval_secs", no_polling},
	{"dataplane.admission.max_pending_tls_flows", "the number of waiting TLS flows has a fixed limit"},
	{"integration.route_name", no_cloud},
	{"integration.cluster_name", no_cloud},
	{"integration.drain_timeout_secs", no_cloud},
	{"integration.reconcile_interval_secs", no_cloud},
	{"integration.membership.auto_evict_terminating", no_cloud},
	{"integration.membership.stale_after_secs", no_cloud},
	{"dataplane.encap_mtu", no_overlay},
	{"dataplane.dhcp_timeout_secs", host_network},
	{"dataplane.dhcp_retry_max", host_network},
	{"dataplane.dhcp_lease_min_secs", host_network},
	{"dataplane.flow_table_capacity", growing_table},
	{"dataplane.nat_table_capacity", growing_table},
	{"dataplane.syn_only_enabled", other_engine},
	{"dataplane.detailed_observability", other_engine},
	{"dpdk", other_engine},
	{"listeners", no_proxy},
	{"routes", no_proxy},
	{"backends", no_proxy},
};

// `ours` is the only supported value. `others` are recognised but not supported.
void read_only_choice(ConfigReader &section, std::string_view key, std::string_view ours,
		      std::initializer_list<std::string_view> others, std::string_view why)
{
	section.scalar(key, [&](const std::string &written) -> Result<> {
		if (written == ours)
			return {};
		if (std::ranges::find(others, written) != others.end())
			return refuse(text('\'', written, "': ", why, ": only ", ours));
		return refuse(text('\'', written, "' is not ", ours));
	});
}

void read_number(ConfigReader &section, std::string_view key, std::uint32_t min, std::uint32_t max)
{
	std::uint32_t unused = 0;
	section.number(key, unused, min, max);
}

// A node that ignored these keys would have no address, or would trust another gateway.
void read_dpdk(ConfigReader &dpdk)
{
	for (const std::string &key : dpdk.keys()) {
		if (key.starts_with("static_") || key.starts_with("dhcp_server_") || key == "gateway_mac" ||
		    key == "port_mtu")
			dpdk.refuse(key, "move this setting to the host's network configuration");
		dpdk.pass_over(key);
	}
}

} // namespace

// Absent keys are not read, so that no error suggests them.
void read_idle_dataplane(ConfigReader &dataplane, Config &config)
{
	for (const std::string &key : dataplane.keys())
		if (key == "encap_mode")
			read_only_choice(dataplane, key, "none", {"vxlan", "geneve"}, no_overlay);
		else if (key == "dns_allowlist_idle_secs")
			dataplane.number(key, config.grant_idle_alias_s, 2, period_limit_s);
		else if (key == "dns_allowlist_gc_interval_secs")
			dataplane.number(key, config.grant_sweep_alias_s, 1, sweep_limit_s);
		else if (std::ranges::count(idle_keys, "dataplane." + key, &IdleKey::path) != 0)
			dataplane.pass_over(key);
}

void read_idle_bootstrap(ConfigReader &bootstrap)
{
	read_only_choice(bootstrap, "cloud_provider", "none", {"aws", "azure", "gcp"}, no_cloud);
	read_only_choice(bootstrap, "data_plane_mode", "dpdk", {"tun", "tap"},
			 "packets are always processed by XDP and DPDK");
}

void read_idle_sections(ConfigReader &top, Config &config)
{
	for (const char *key : {"listeners", "routes", "backends"})
		top.pass_over(key);
	if (top.has("dpdk"))
		top.section("dpdk", read_dpdk);
	top.section("runtime", [&](ConfigReader &runtime) {
		read_number(runtime, "controlplane_worker_threads", 1, thread_limit_count);
		read_number(runtime, "http_worker_threads", 1, thread_limit_count);
		runtime.section("kubernetes", [&](ConfigReader &kubernetes) {
			read_number(kubernetes, "reconcile_interval_secs", 1, period_limit_s);
			kubernetes.number("stale_grace_secs", config.kubernetes_grace_s, 0, period_limit_s);
		});
	});
}

void read_idle_integration(ConfigReader &integration)
{
	std::string unused;
	read_only_choice(integration, "mode", "none", {"aws-asg", "azure-vmss", "gcp-mig"}, no_cloud);
	integration.string("route_name", unused);
	integration.string("cluster_name", unused);
	read_number(integration, "drain_timeout_secs", 1, period_limit_s);
	read_number(integration, "reconcile_interval_secs", 1, period_limit_s);
}

void read_idle_membership(ConfigReader &membership)
{
	bool unused = false;
	membership.boolean("auto_evict_terminating", unused);
	read_number(membership, "stale_after_secs", 0, period_limit_s);
}

std::vector<std::string> idle_warnings(const ConfigReader::Written &written)
{
	std::vector<std::string> warnings;
	for (const IdleKey &key : idle_keys)
		if (const auto found = written.find(std::string(key.path)); found != written.end())
			warnings.push_back(
				text(key.path, " has no effect (line ", found->second, "): ", key.why));
	return warnings;
}

} // namespace neuwerk::daemon
