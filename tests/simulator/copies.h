// What becomes of whole disks: copied while machines run or rest, put back, run twice, and lost.
//
// Only what forgetting.h allows; a machine that is to be set back waits for that, switched off.
#pragma once

#include "simulator/cluster.h"

namespace neuwerk::simulator {

class Copies {
public:
	explicit Copies(Cluster &cluster) : cluster_(cluster) {}

	// Mishaps.
	void strike();
	// What follows from them, also when there are no more.
	void step();
	// It must not start yet.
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
	void set_back(Slot &slot, Index lacks_until);
	void follow(Slot &slot);
	void take_over(Slot &its);
	void clone();
	void end_double();
	void kill_another(const Slot &spared);

	Cluster &cluster_;
	// Whose disk is to become what, and until when that is worth waiting for.
	std::size_t victim_ = 0;
	std::shared_ptr<const DiskCopy> copy_;
	std::uint64_t patience_until_ms_ = 0;
	std::uint64_t double_until_ms_ = 0;
	std::shared_ptr<const DiskCopy> cloned_from_; // until the clone has replaced its original
};

} // namespace neuwerk::simulator
