// One frame in the tracker. Only the files that implement Tracker::handle include this, behind environment.h.
#pragma once

#include "dataplane/flows/environment.h"
#include "dataplane/flows/tracker.h"

#include "pipeline.h"
#include "model/abi_address.h"

namespace neuwerk::dataplane {

struct Tracker::Visit {
	nw_passage passage;
	std::uint64_t now_ns;
	std::uint16_t next_hop = 0;     // of the flow that it belongs to; 0: none yet
	std::uint32_t sets_version = 0; // read before the policy is evaluated
};

} // namespace neuwerk::dataplane
