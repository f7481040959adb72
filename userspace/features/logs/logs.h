// Exports denials, DNS decisions, flows and administrative changes to log systems and IPFIX collectors.
//
// Without an output it has no thread, subscription or callback.
#pragma once

#include "api/http/server.h"
#include "base/loop_thread.h"
#include "controller/component/context.h"

namespace neuwerk::logs {
class Router;
class TrafficLog;
} // namespace neuwerk::logs

namespace neuwerk::daemon {

struct ConfigSection;
class Dns;
class PolicyComponent;
class Status;

class Logs final : public Component {
public:
	using Dependencies = Needs<PolicyComponent, Dns, Status>;
	static const ConfigSection config_section;
	static constexpr Duration flush_timeout = std::chrono::seconds(2); // for all outputs together

	Logs(Context &context, PolicyComponent &policy, Dns &dns, Status &status);
	// It flushes the queues, because earlier components produce records until they have stopped.
	~Logs() override;

	Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;
	Result<> swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate) override;

private:
	void subscribe();
	void scan_flows();
	void save_meter();
	[[nodiscard]] std::string meter_path() const;

	Context &context_;
	PolicyComponent &policy_;
	Status &status_;
	const std::shared_ptr<logs::Router> router_; // Callbacks that outlive this component share it.
	std::unique_ptr<logs::TrafficLog> traffic_;
	std::atomic<std::uint64_t> lost_event_count_ = 0;
	std::atomic<Instant> loss_warning_until_{};
	bool is_meter_saved_ = true;
	std::optional<LoopThread> scanner_;
	telemetry::Subscriptions subscriptions_;
};

} // namespace neuwerk::daemon
