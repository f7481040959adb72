// The archive for support: what of this daemon goes into it.
#include "daemon/daemon.h"

#include "api/members/cluster_sysdump.h"
#include "daemon/daemon_clock.h"
#include "daemon/diagnosis/sysdump.h"
#include "daemon/gossip/gossip.h"

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t dumped_flow_limit_count = 1000;

} // namespace

// On a worker of the API: the control thread answers meanwhile.
Result<std::string> Daemon::sysdump()
{
	SysdumpParts parts{.directories = {config_.paths.state},
			   .config_path = config_path_,
			   .store = *store_,
			   .now_ms = unix_ms(),
			   .node_id = node_id_,
			   .finding_count = observer_->finding_count().value_or(0),
			   .run = [](const std::vector<std::string> &words) { return run_command(words); }};
	if (!config_.http.tls_directory.starts_with(config_.paths.state + "/"))
		parts.directories.push_back(config_.http.tls_directory);
	const auto readiness = [this]() -> Result<std::string> {
		bool is_ready = false;
		return appliance_->readiness(false, is_ready);
	};
	parts.answers = {
		{"system/http/metrics.prom",
		 [this]() -> Result<std::string> { return node_.answer_http("/metrics").body; }},
		{"system/http/ready.json", readiness},
		{"system/http/status.json", [this] { return appliance_->node_status(); }},
		{"system/http/stats.json", [this] { return appliance_->stats(); }},
		{"system/http/counters.json", [this] { return appliance_->counters(); }},
		{"system/http/nat.json", [this] { return appliance_->nat(); }},
		{"system/http/flows.json",
		 [this] { return appliance_->flows({.limit = dumped_flow_limit_count}); }},
		{"system/http/policy-status.json",
		 [this]() -> Result<std::string> { return policies_.policy_status(); }},
	};
	// A shared key may stand in it in more spellings than a look at its lines finds.
	if (const auto now = read_config(files_, config_path_, config_.flags);
	    std::ranges::any_of((now ? *now : config_).gossip.fabrics, has_literal_key)) {
		parts.config_path.clear();
		parts.answers.push_back({"system/config-explained.yaml", [this] {
						 return read_explanation(files_, config_path_, config_.flags);
					 }});
	}
	if (gossip_->has_any())
		parts.answers.push_back({"system/http/fabrics.json",
					 [this]() -> Result<std::string> { return gossip_->describe(); }});
	if (membership_)
		parts.cluster = [this] {
			return membership_->state().map([](const api::ClusterState &state) {
				return api::cluster_summary(state, unix_ms());
			});
		};
	return daemon::sysdump(parts);
}

} // namespace neuwerk::daemon
