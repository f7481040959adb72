// Records connections with their bytes.
//
// 1. The start of a flow counts one connection.
// 2. The end of a short flow adds its bytes to that record.
// 3. For a long flow, each scan and its end add a record with the new bytes and no count.
#pragma once

#include "features/history/recent_map.h"
#include "telemetry/history/aggregator.h"

#include <functional>

namespace neuwerk::daemon {

// Safe from every thread.
class ConnectionHistory {
public:
	static constexpr std::int64_t long_flow_ms = history::minute_ms;
	static constexpr std::size_t start_limit_count = 32'768, long_flow_limit_count = 65'536;

	using Key = std::tuple<Address, Address, std::uint16_t, std::uint16_t, std::uint8_t>;
	struct Reading {
		Key key;
		std::int64_t start_ms, last_packet_ms, bytes_out, bytes_in;
	};
	using Describe = std::function<history::Record()>;

	ConnectionHistory(history::Aggregator &aggregator, std::int64_t now_ms)
	    : aggregator_(aggregator), since_ms_(now_ms)
	{
	}

	void on_start(const Key &key, const history::Record &record);
	void on_end(const Reading &flow, const Describe &describe);
	void on_open(const Reading &flow, const Describe &describe);
	void end_scan(); // after a complete one

private:
	struct Recorded {
		std::int64_t bytes_out = 0, bytes_in = 0;
		int scans_since_seen = 0;
	};
	void add_new_bytes(const Reading &flow, const Describe &describe);

	history::Aggregator &aggregator_;
	const std::int64_t since_ms_;
	std::mutex mutex_;
	RecentMap<Key, history::Aggregator::Handle> starts_{start_limit_count};
	std::map<Key, Recorded> long_flows_;
};

} // namespace neuwerk::daemon
