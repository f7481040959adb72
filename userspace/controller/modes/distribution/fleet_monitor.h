// Stores what this member's data planes report, and summarises their problems for `status` and the metrics.
#pragma once

#include "controller/modes/distribution/known_nodes.h"
#include "controller/modes/distribution/publisher.h"

namespace neuwerk::daemon {

// Covers all data planes except those that are connected to another member.
struct FleetSummary {
	std::size_t unreachable_count = 0; // A new revision would not reach them.
	std::size_t problem_count = 0;     // These include refusals and warnings.
	std::string warning;               // names the first of them
};

class FleetMonitor {
public:
	static constexpr Duration period = std::chrono::milliseconds(100);
	static constexpr Duration retry_period = std::chrono::seconds(2);
	// A large fleet is summarised less often.
	static constexpr Duration summary_period = std::chrono::seconds(1),
				  summary_period_per_node = std::chrono::milliseconds(1);
	static constexpr std::int64_t restore_warning_s = 86'400;

	FleetMonitor(const ControlPlaneDependencies &deps, const FleetRecords &records, KnownNodes &known,
		     distribution::Distributor &distributor);
	void stop()
	{
		thread_.stop();
	}

	[[nodiscard]] FleetSummary summary() const;
	[[nodiscard]] std::string warning() const;

private:
	void tick();
	[[nodiscard]] Result<> save_reports();
	[[nodiscard]] Result<> summarise();
	[[nodiscard]] std::string restore_warning() const;

	const ControlPlaneDependencies &deps_;
	const FleetRecords &records_;
	KnownNodes &known_;
	distribution::Distributor &distributor_;
	std::vector<v1::SignedTrustList> lost_trust_; // kept until their revocations are stored
	Instant save_due_{}, summary_due_{};
	Fault save_fault_, summary_fault_, restore_notice_;
	mutable std::mutex mutex_;
	FleetSummary summary_; // under mutex_
	LoopThread thread_;    // last: it uses the rest
};

} // namespace neuwerk::daemon
