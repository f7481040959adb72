// Accepts the keys of the earlier Rust implementation that have no effect here, so that its files stay valid.
// Each such key gets a warning.
#include "controller/config/config_sections.h"

#include "base/text.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t thread_limit_count = 1024;
constexpr std::uint32_t period_limit_s = 86'400, sweep_limit_s = 3600;

constexpr const char *own_threads = "neuwerkd chooses its thread count automatically";
constexpr const char *no_polling = "Kubernetes sources follow a watch, without polling";
constexpr const char *no_cloud = "Neuwerk reads its cloud settings from cloud.aws and balancer";
constexpr const char *no_proxy = "Neuwerk is not an HTTP proxy: it filters packets on dataplane.ports";
constexpr const char *no_overlay = "no overlay uses this key, and balancer.geneve sets up GENEVE";
constexpr const char *host_network = "the host's network configuration gives the data ports their addresses";
constexpr const char *growing_table = "the flow table grows by itself, up to dataplane.flow_lines_max";
constexpr const char *other_engine = "it tunes the packet engine of the earlier implementation";

// `ours` is the only supported value. `others` are recognised but not supported.
KeyValue only_choice(const std::string &ours, const std::vector<std::string> &others, const char *why)
{
	return setting::choice({ours}).parsed_by([=](const std::string &written) -> Result<> {
		if (written == ours)
			return {};
		if (std::ranges::find(others, written) != others.end())
			return refuse(text('\'', written, "': ", why, ": only ", ours));
		return refuse(text('\'', written, "' is not ", ours));
	});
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

// An absent key is not read, so that no error suggests it.
KeyValue if_present(KeyValue value)
{
	return value.read_by([read = value.read](ConfigReader &mapping, std::string_view name) {
		if (mapping.has(name) || mapping.is_null(name))
			read(mapping, name);
	});
}

} // namespace

ConfigKeys idle_keys(Config &config, ConfigDraft &draft)
{
	const auto read_tuning = [](ConfigReader &top, auto name) { top.section(name, read_dpdk); };
	const auto number = [&](std::uint32_t min, std::uint32_t max) {
		return setting::number(draft.unused_number, min, max);
	};
	const KeyValue any = setting::anything();
	const KeyOptions earlier{.status = KeyStatus::earlier}, ignored{.status = KeyStatus::ignored};
	// clang-format off
	return {
		{"bootstrap.cloud_provider", only_choice("none", {"aws", "azure", "gcp"}, no_cloud), "Use the sections `cloud.aws` and `balancer` instead.", earlier},
		{"bootstrap.data_plane_mode", only_choice("dpdk", {"tun", "tap"}, "packets are always processed by XDP and DPDK"), "Packets are always processed by XDP and DPDK.", earlier},
		{"runtime.controlplane_worker_threads", number(1, thread_limit_count), own_threads, ignored},
		{"runtime.http_worker_threads", number(1, thread_limit_count), own_threads, ignored},
		{"runtime.kubernetes.reconcile_interval_secs", number(1, period_limit_s), no_polling, ignored},
		{"runtime.kubernetes.stale_grace_secs", setting::number(config.kubernetes_grace_s, 0, period_limit_s), "Seconds for which [Kubernetes members](../policy/kubernetes.md#outages) keep what their groups allow after their API server has become unreachable.", {.after = "feeds"}},
		{"dataplane.admission.max_pending_tls_flows", number(1, flow_limit_max), "the number of waiting TLS flows has a fixed limit", ignored},
		{"integration.mode", only_choice("none", {"aws-asg", "azure-vmss", "gcp-mig"}, no_cloud), "Use the sections `cloud.aws` and `balancer` instead.", earlier},
		{"integration.route_name", setting::string(draft.unused_text, "text"), no_cloud, ignored},
		{"integration.cluster_name", setting::string(draft.unused_text, "text"), no_cloud, ignored},
		{"integration.drain_timeout_secs", number(1, period_limit_s), no_cloud, ignored},
		{"integration.reconcile_interval_secs", number(1, period_limit_s), no_cloud, ignored},
		{"integration.membership.auto_evict_terminating", setting::flag(draft.unused_flag), no_cloud, ignored},
		{"integration.membership.stale_after_secs", number(0, period_limit_s), no_cloud, ignored},
		{"dataplane.dns_allowlist_idle_secs", if_present(setting::number(config.grant_idle_alias_s, 2, period_limit_s)), "Sets `dns.grant_idle_secs`.", earlier},
		{"dataplane.dns_allowlist_gc_interval_secs", if_present(setting::number(config.grant_sweep_alias_s, 1, sweep_limit_s)), "Sets `dns.grant_sweep_secs`.", earlier},
		{"dataplane.encap_mode", if_present(only_choice("none", {"vxlan", "geneve"}, no_overlay)), "It sets up no overlay: use `balancer.geneve`.", earlier},
		{"dataplane.encap_mtu", any, no_overlay, ignored},
		{"dataplane.dhcp_timeout_secs", any, host_network, ignored},
		{"dataplane.dhcp_retry_max", any, host_network, ignored},
		{"dataplane.dhcp_lease_min_secs", any, host_network, ignored},
		{"dataplane.flow_table_capacity", any, growing_table, ignored},
		{"dataplane.nat_table_capacity", any, growing_table, ignored},
		{"dataplane.syn_only_enabled", any, other_engine, ignored},
		{"dataplane.detailed_observability", any, other_engine, ignored},
		{"dpdk", if_present(setting::anything().read_by(read_tuning)), other_engine, ignored},
		{"listeners", setting::anything(), no_proxy, ignored},
		{"routes", setting::anything(), no_proxy, ignored},
		{"backends", setting::anything(), no_proxy, ignored},
	};
	// clang-format on
}

} // namespace neuwerk::daemon
