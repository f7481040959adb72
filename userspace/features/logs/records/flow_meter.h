// Turns the totals of flows into IPFIX deltas, so that a long flow is reported in parts that add up.
#pragma once

#include "features/logs/outputs/ipfix.h"
#include "telemetry/events/traffic_events.h"

#include <functional>
#include <map>
#include <mutex>
#include <set>

namespace neuwerk::logs {

struct FlowReading : telemetry::FlowRecord {
	std::uint32_t inside_ifindex = 0, remote_ifindex = 0;

	[[nodiscard]] Translation outbound_headers() const
	{
		return {inside, remote, external, remote, protocol, inside_ifindex, remote_ifindex};
	}
	[[nodiscard]] Translation inbound_headers() const
	{
		return {remote, external, remote, inside, protocol, remote_ifindex, inside_ifindex};
	}
};

// One thread reports starts and ends, while another one scans the open flows.
class FlowMeter {
public:
	static constexpr std::size_t flow_limit_count =
		131'072; // Further flows are reported only at their end.

	explicit FlowMeter(std::function<void(const FlowDelta &)> emit) : emit_(std::move(emit)) {}

	void on_start(const FlowReading &flow);
	void on_end(const FlowReading &flow, EndReason reason);

	void begin_scan();
	void on_open(const FlowReading &flow);
	void end_scan(bool is_complete);

	// Flows outlive neuwerkd, so the next process needs what was reported. Other content is ignored.
	[[nodiscard]] std::string save() const;
	void restore(std::string_view saved);

private:
	struct Key {
		Address inside, remote;
		std::uint16_t inside_port, remote_port, external_port, protocol;

		auto operator<=>(const Key &) const = default;
	};
	struct Reported {
		telemetry::Totals out, in;
		std::int64_t until_ms = 0;
		std::uint64_t scans_since_seen = 0;
	};
	struct Saved {
		Key key;
		Reported reported;
	};
	static_assert(sizeof(Saved) == 88, "another layout needs another format line");

	[[nodiscard]] static Key key_of(const FlowReading &flow);
	void report(const FlowReading &flow, Reported before, EndReason reason) const;

	const std::function<void(const FlowDelta &)> emit_;
	mutable std::mutex mutex_; // for the members below
	std::map<Key, Reported> reported_;
	bool is_scanning_ = false;
	std::set<Key> ended_in_scan_; // The scan may have read them before their end.
};

} // namespace neuwerk::logs
