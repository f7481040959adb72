// Subtracts the bytes that are already recorded.
#include "features/history/connections.h"

namespace neuwerk::daemon {

void ConnectionHistory::on_start(const Key &key, const history::Record &record)
{
	auto entry = aggregator_.add(record);
	const std::scoped_lock lock(mutex_);
	starts_.put(key, std::move(entry));
	long_flows_.erase(key);
}

void ConnectionHistory::add_new_bytes(const Reading &flow, const Describe &describe)
{
	const auto found = long_flows_.find(flow.key);
	Recorded before = found == long_flows_.end() ? Recorded() : found->second;
	// The previous neuwerkd has recorded an unknown part of this flow.
	if (found == long_flows_.end() &&
	    flow.start_ms + long_flow_ms < std::min(since_ms_, flow.last_packet_ms))
		before = {flow.bytes_out, flow.bytes_in};
	const Recorded now{std::max(flow.bytes_out, before.bytes_out),
			   std::max(flow.bytes_in, before.bytes_in)};
	// It also stays after the end, because a running scan may have read the flow before.
	if (found != long_flows_.end() || (long_flows_.size() < long_flow_limit_count &&
					   flow.last_packet_ms - flow.start_ms >= long_flow_ms))
		long_flows_[flow.key] = now;
	if (now.bytes_out == before.bytes_out && now.bytes_in == before.bytes_in)
		return;
	history::Record record = describe();
	record.position.time_ms = flow.last_packet_ms;
	record.amounts = {0, now.bytes_out - before.bytes_out, now.bytes_in - before.bytes_in};
	aggregator_.add(record);
}

void ConnectionHistory::on_end(const Reading &flow, const Describe &describe)
{
	const std::scoped_lock lock(mutex_);
	const auto start = starts_.find(flow.key).value_or(nullptr);
	starts_.erase(flow.key);
	if (start && flow.last_packet_ms - flow.start_ms < long_flow_ms && !long_flows_.contains(flow.key))
		aggregator_.add_to(start, {0, flow.bytes_out, flow.bytes_in});
	else
		add_new_bytes(flow, describe);
}

void ConnectionHistory::on_open(const Reading &flow, const Describe &describe)
{
	const std::scoped_lock lock(mutex_);
	if (long_flows_.contains(flow.key) || (flow.last_packet_ms - flow.start_ms >= long_flow_ms &&
					       long_flows_.size() < long_flow_limit_count))
		add_new_bytes(flow, describe);
}

void ConnectionHistory::end_scan()
{
	constexpr int unseen_limit_count = 3; // Until then, the end of the flow may still arrive.
	const std::scoped_lock lock(mutex_);
	for (auto &[key, recorded] : long_flows_)
		recorded.scans_since_seen++;
	std::erase_if(long_flows_,
		      [](const auto &each) { return each.second.scans_since_seen > unseen_limit_count; });
}

} // namespace neuwerk::daemon
