// Advances a roll-out or rolls it back. It acts only on the leader. The stage is a record, so the next leader
// continues from it.
#pragma once

#include "controller/modes/distribution/publisher.h"

#include <functional>
#include <mutex>
#include <utility>

namespace neuwerk::daemon {

struct GatheredFleet {
	v1::Fleet fleet;
	std::string gap; // a connected member that did not answer; empty: none
};

struct StageWait {
	std::string why;         // empty: this member does not know
	bool is_blocked = false; // see StageVerdict
};

class RolloutDriver {
public:
	static constexpr Duration period = std::chrono::milliseconds(500);

	RolloutDriver(const ControlPlaneDependencies &deps, FleetRecords &records,
		      std::function<GatheredFleet()> gather);
	void stop()
	{
		thread_.stop();
	}

	[[nodiscard]] StageWait waiting(const Published &now) const;

private:
	[[nodiscard]] Result<StageWait> step();

	const ControlPlaneDependencies &deps_;
	FleetRecords &records_;
	const std::function<GatheredFleet()> gather_;
	std::pair<std::uint64_t, std::uint32_t> watched_; // revision and stage
	Instant watched_since_;
	Fault fault_;
	mutable std::mutex mutex_;
	StageWait waiting_;                // under mutex_
	decltype(watched_) waiting_stage_; // under mutex_
	LoopThread thread_;                // last: it uses the rest
};

} // namespace neuwerk::daemon
