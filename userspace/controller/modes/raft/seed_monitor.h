// Reports a join seed that belongs to another cluster, and applies the operator's `node take-over` choice.
#pragma once

#include "controller/modes/raft/membership.h"
#include "controller/component/context.h"
#include "controller/recovery/joining.h"

namespace neuwerk::daemon {

class SeedMonitor {
public:
	SeedMonitor(Context &context, Membership &membership); // starts to poll

private:
	void poll();
	void apply_choice(bool may_join);

	Context &context_;
	Membership &membership_;
	std::string reported_;
	bool is_choice_applied_ = false;
	SeedWatch watch_;
};

} // namespace neuwerk::daemon
