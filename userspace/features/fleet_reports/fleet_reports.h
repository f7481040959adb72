// Sends a data plane's counters and findings to its parent, and shows their sums on a control plane.
#pragma once

#include "base/loop_thread.h"
#include "controller/modes/distribution/distribution_node.h"
#include "features/fleet_reports/lost_names.h"

namespace neuwerk::daemon {

class Dns;
class Status;
class Threats;

class FleetReports final : public Component {
public:
	static constexpr Duration tick_period = std::chrono::milliseconds(250);
	static constexpr Duration report_period_min =
		std::chrono::seconds(1); // otherwise the heartbeat interval

	using Dependencies = Needs<DistributionNode, Dns, Status, Threats>;
	FleetReports(Context &context, DistributionNode &distribution, Dns &dns, Status &status,
		     Threats &threats);

	Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	Result<> swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate) override;

private:
	void add_dns_vitals(distribution::Vitals &vitals) const;
	[[nodiscard]] Result<v1::Observations> read_observations(std::uint32_t finding_limit);
	void tick();

	Context &context_;
	DistributionNode &distribution_;
	Dns &dns_;
	Status &status_;
	const Threats &threats_;
	LostNames lost_names_;
	std::atomic<std::uint64_t> denied_queries_ = 0;
	telemetry::Subscription denials_;
	Instant report_due_{};
	std::optional<LoopThread> thread_; // last: it uses the rest
};

} // namespace neuwerk::daemon
