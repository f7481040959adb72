// Counts events in a fixed table, and turns the sums into aggregated records.
#include "features/history/flow_budget.h"

#include <utility>

namespace neuwerk::daemon {

bool FlowBudget::admit(const Address &client, std::int64_t time_ms, const history::Amounts &amounts)
{
	constexpr std::size_t sum_limit_count =
		16; // Further clients of a batch are summed without an address.
	// The events of the poller and the proxy are not quite in order.
	if (const std::int64_t second = time_ms / 1000; second > second_ || second < second_ - 1) {
		second_ = second;
		count_ = 0;
		counts_ = {};
	}
	const std::string_view bytes(reinterpret_cast<const char *>(client.bytes().data()),
				     client.bytes().size());
	if (counts_.at(std::hash<std::string_view>()(bytes) % slot_count)++ < client_limit_count &&
	    count_++ < limit_count)
		return true;
	sums_[sums_.size() < sum_limit_count || sums_.contains(client) ? client : Address()] += amounts;
	return false;
}

void FlowBudget::flush(history::Aggregator &aggregator)
{
	for (const auto &[client, amounts] : std::exchange(sums_, {}))
		aggregator.add({.position = {second_ * 1000},
				.client = client,
				.is_aggregate = true,
				.amounts = amounts});
}

} // namespace neuwerk::daemon
