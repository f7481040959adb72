// The appliance as the API asks for it (api/handling/appliance.h): Node's values as JSON, and
// observations.
#pragma once

#include "api/handling/appliance.h"
#include "api/handling/backup.h"
#include "base/clock.h"
#include "daemon/node.h"
#include "observe/observe.h"

#include <functional>
#include <mutex>
#include <string>

namespace neuwerk::daemon {

class Dns;

// Safe from every thread but the control loop's.
class NodeAppliance final : public api::Appliance, public api::BackupSource {
public:
	static constexpr Duration stats_age_max = std::chrono::seconds(1);

	struct Parts {
		Node &node;
		observe::Observer &observer;
		const Clock &clock;
		std::function<Result<std::string>()> sysdump; // bytes of a tar.gz
		std::function<Result<api::Download>(bool as_it_is)> backup;
		const Dns *dns = nullptr;
	};
	explicit NodeAppliance(Parts parts) : parts_(std::move(parts)) {}

	Result<std::string> explain(const std::string &question) override;
	Result<std::string> diff_policies(const std::string &from, const std::string &to) override;
	Result<std::string> test_policy(const std::string &document) override;

	std::string readiness(bool dataplane_only, bool &is_ready) override;
	Result<std::string> node_status() override;
	Result<std::string> counters() override;
	Result<std::string> flows(const api::FlowFilter &filter) override;
	Result<std::string> nat() override;
	Result<std::string> stats() override;
	std::optional<std::string> recent_stats() override;
	Result<std::string> dns_cache() override;
	Result<std::string> dns_grants(const api::NameFilter &filter) override;
	Result<std::string> explain_name(const std::string &name, const Address &client) override;
	Result<std::shared_ptr<api::StreamSource>> events() override;
	Result<std::shared_ptr<api::StreamSource>> wiretap(const api::WiretapFilter &wanted) override;
	Result<std::string> audit_findings(const api::FindingFilter &filter) override;
	Result<std::string> policy_telemetry() override;
	Result<std::string> sysdump() override;
	Result<api::Download> backup(bool as_it_is) override;

private:
	Parts parts_;
	std::mutex stats_refresh_mutex_; // held while the poller is asked
	std::mutex stats_mutex_;
	std::string stats_; // as of stats_time_; empty: never asked
	Instant stats_time_{};
};

} // namespace neuwerk::daemon
