// Bounds the work for a flood of flows: beyond a rate, the events of a client are only summed.
#pragma once

#include "telemetry/history/aggregator.h"

namespace neuwerk::daemon {

// For one thread.
class FlowBudget {
public:
	// These count starts and ends in one second. Clients that share a slot share its limit.
	static constexpr std::uint32_t client_limit_count = 2000, limit_count = 20'000;
	static constexpr std::size_t slot_count = 4096;

	// Returns false if the event is summed instead of recorded.
	[[nodiscard]] bool admit(const Address &client, std::int64_t time_ms,
				 const history::Amounts &amounts);
	void flush(history::Aggregator &aggregator); // after each batch

private:
	std::int64_t second_ = 0;
	std::uint32_t count_ = 0;
	std::array<std::uint32_t, slot_count> counts_{};
	std::map<Address, history::Amounts> sums_;
};

} // namespace neuwerk::daemon
