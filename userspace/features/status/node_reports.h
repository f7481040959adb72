// Renders the state, counters, flows and findings of the running node as JSON.
#pragma once

#include "features/dns/name_lookup.h"
#include "telemetry/findings/observe.h"
#include "features/status/node_monitor.h"
#include "features/status/status_routes.h"

#include <mutex>

namespace neuwerk::daemon {

class NodeReports : public api::Reports {
public:
	static constexpr Duration stats_age_max = std::chrono::seconds(1);

	struct Dependencies {
		NodeMonitor &node;
		const std::unique_ptr<observe::Observer> &observer; // set before the first request
		const Clock &clock;
		std::function<Result<std::string>()> sysdump;
		const NameLookup *dns = nullptr;
		std::function<std::int64_t()> lease_expiry_s = [] {
			return 0;
		}; // Unix time; 0: no DHCP lease
		std::function<std::string(const Address &, Instant)> workload_of =
			[](const Address &, Instant) { return std::string(); };
	};
	explicit NodeReports(Dependencies deps) : deps_(std::move(deps)) {}

	std::string readiness(bool dataplane_only, bool &is_ready) override;
	Result<std::string> node_status() override;
	Result<std::string> counters() override;
	Result<std::string> flows(const api::FlowFilter &filter) override;
	Result<std::string> nat() override;
	Result<boost::json::object> stats_object() override;
	std::optional<std::string> recent_stats() override;
	Result<std::shared_ptr<api::StreamSource>> events() override;
	Result<std::shared_ptr<api::StreamSource>> wiretap(const api::WiretapFilter &wanted) override;
	Result<std::string> audit_findings(const api::FindingFilter &filter) override;
	Result<std::string> policy_telemetry() override;
	Result<std::string> sysdump() override;

private:
	Dependencies deps_;
	std::mutex stats_refresh_mutex_; // held while the poller is queried
	boost::json::object stats_object_;
	std::mutex stats_mutex_;
	std::string stats_; // empty before the first request
	Instant stats_time_{};
};

} // namespace neuwerk::daemon
