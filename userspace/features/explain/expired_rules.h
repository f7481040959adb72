// Finds the expired rule that would decide a connection if it were still active.
#pragma once

#include "features/status/node_monitor.h"
#include "policy/dns/connection.h"

#include <mutex>

namespace neuwerk::daemon {

struct ExpiredRule {
	std::string group, rule;
	bool allows;
	std::int64_t expired_s; // Unix time
};

// Safe from every thread. A policy with expired rules is compiled without their times, once per generation.
class ExpiredRules {
public:
	explicit ExpiredRules(NodeMonitor &node) : node_(node) {}

	[[nodiscard]] std::optional<ExpiredRule> of_outbound(const names::Attempt &attempt);
	[[nodiscard]] std::optional<ExpiredRule> of_inbound(const model::Packet &packet);

private:
	struct Revived;
	[[nodiscard]] std::shared_ptr<const Revived> revived(); // null if no rule has expired

	NodeMonitor &node_;
	std::mutex mutex_; // for the next two
	std::uint32_t generation_ = 0;
	std::shared_ptr<const Revived> revived_;
};

} // namespace neuwerk::daemon
