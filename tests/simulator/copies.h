// Injects whole-disk faults: rollbacks to a copy of a running or stopped machine, clones and lost disks.
//
// A machine that is chosen for a rollback stays switched off until loss_by() permits it.
#pragma once

#include "simulator/cluster.h"

namespace neuwerk::simulator {

class Copies {
public:
	explicit Copies(Cluster &cluster) : cluster_(cluster) {}

	// Injects random faults.
	void strike();
	// Advances the faults in progress, also after the injection has ended.
	void step();
	// Whether the machine must stay down for a pending rollback.
	[[nodiscard]] bool keeps_down(const Slot &slot) const
	{
		return &slot == victim();
	}
	[[nodiscard]] bool are_over() const;

private:
	[[nodiscard]] Slot *victim() const
	{
		return copy_ ? &cluster_.slots[victim_] : nullptr;
	}
	void take(Slot &slot);
	void pick_victim();
	void roll_back(Slot &slot, Index lacks_until);
	void follow(Slot &slot);
	[[nodiscard]] bool has_voted(const Slot &clone) const;
	void take_over(Slot &its);
	void clone();
	void end_clone();
	void kill_another(const Slot &spared);

	Cluster &cluster_;
	// The machine, the copy and the deadline of the pending rollback.
	std::size_t victim_ = 0;
	std::shared_ptr<const DiskCopy> copy_;
	std::uint64_t rollback_deadline_ms_ = 0;
	std::uint64_t clone_until_ms_ = 0;
	std::shared_ptr<const DiskCopy> cloned_from_; // until the clone has replaced its original
};

} // namespace neuwerk::simulator
