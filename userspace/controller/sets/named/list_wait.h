// Decides whether a policy from another node must wait for its lists.
//
// A policy and its lists travel separately. A deny rule whose feed is still on its way would deny nothing.
#pragma once

#include "base/clock.h"
#include "base/result.h"
#include "policy/model/policy.h"

#include <set>

namespace neuwerk::sets {

struct ArrivedLists {
	std::set<std::string> feeds = {}; // also those that are known to be empty
	bool has_first_feeds = false;     // The store or the control plane has delivered what it had.
	bool lacks_first_scopes = false;  // Only a data plane receives them.
};

// Not thread-safe.
class ListWait {
public:
	// A list may never arrive, for example if it was deleted on the other side of a partition.
	static constexpr Duration timeout = std::chrono::minutes(2);

	// Fails with not_found and names a missing list. The timeout starts with the first feeds.
	[[nodiscard]] Result<> check(const model::Policy &policy, const ArrivedLists &arrived, Instant now);

private:
	std::string missing_;
	Instant since_{};
};

} // namespace neuwerk::sets
