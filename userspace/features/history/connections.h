// Records each connection once, with its final verdict, the name that it showed, and its bytes.
//
// 1. The start of a flow counts one allowed connection. Its hostname is usually inferred at that time.
// 2. A scan or the end of the flow brings its server name, and the connection moves to a record with that
// name and its rule.
// 3. If the connection is audited, or denied before it has passed with any name, it moves to that record.
// 4. The bytes of the first minute go to the record that counts the connection.
// 5. Later, each scan and the end add a record with the new bytes and no count.
//
// Starts, verdicts and scans come from different threads, so they arrive in any order.
#pragma once

#include "base/recent_map.h"
#include "telemetry/history/aggregator.h"

#include <functional>
#include <optional>

namespace neuwerk::daemon {

// Safe from every thread.
class ConnectionHistory {
public:
	static constexpr std::int64_t long_flow_ms = history::minute_ms;
	// A later denial ends a connection that was allowed, so it is an event of its own.
	static constexpr std::int64_t handshake_ms = 30'000;
	// Short flows get only a quarter of the room for scanned flows.
	static constexpr std::size_t start_limit_count = 32'768, scanned_limit_count = 65'536;

	using Key = std::tuple<Address, Address, std::uint16_t, std::uint16_t, std::uint8_t>;
	struct Event {
		Key key;
		std::uint32_t generation; // of the policy that decided
		history::Record record;
	};
	enum class Denial : std::uint8_t {
		of_name,      // a server name, a Host or a handshake; it may arrive before the start
		of_packet,    // It concerns the start only if it follows it.
		of_open_flow, // a block, or a new policy
	};
	struct Reading {
		Key key;
		std::int64_t start_ms, last_packet_ms, bytes_out, bytes_in;
		std::string server_name = {}; // in lower case
	};
	using Describe = std::function<history::Record()>;
	// Gives a record the rule that allows its hostname in that generation.
	using SetRule = std::function<void(history::Record &, const Key &, std::uint32_t generation)>;

	ConnectionHistory(
		history::Aggregator &aggregator, std::int64_t now_ms,
		SetRule set_rule = [](history::Record &, const Key &, std::uint32_t) {})
	    : aggregator_(aggregator), since_ms_(now_ms), set_rule_(std::move(set_rule))
	{
	}

	void on_start(Event start);
	void on_audited(Event audited);
	void on_denied(const Event &denied, Denial kind);
	void on_end(const Reading &flow, std::int64_t end_ms, const Describe &describe);
	// Without `describe`, the bytes of a flow that has no earlier record wait for a later call.
	void on_open(const Reading &flow, const Describe &describe);
	void end_scan(); // after a complete one, at most once a minute
	// Returns whether a scan has recorded a part of the flow's bytes.
	[[nodiscard]] bool is_scanned(const Key &key);

private:
	using Handle = history::Aggregator::Handle;
	struct Tracked {
		std::int64_t start_ms = 0, end_ms = INT64_MAX;
		std::uint32_t generation = 0;
		bool is_early = false; // Only a verdict has arrived.
		bool was_denied = false;
		Handle entry = {};  // It counts the connection. Null if the start was not recorded.
		Handle denial = {}; // It waits for the next reading, which tells whether a name had passed.
		Handle latest = {}; // the last record without a count
		history::Amounts amounts{1};              // of this connection in `entry`
		std::int64_t bytes_out = 0, bytes_in = 0; // in all records
		std::size_t name_hash = 0;                // of the name that passed; 0: none
		int scans_since_seen = 0;

		[[nodiscard]] bool has_ended() const
		{
			return end_ms != INT64_MAX;
		}
	};
	[[nodiscard]] Tracked *find(const Key &key, std::int64_t time_ms);
	[[nodiscard]] Tracked adopt(const Reading &flow) const;
	void track(const Key &key, Tracked flow);
	void replace(Tracked &flow, Handle verdict);
	void rename(Tracked &flow, const Key &key, const std::string &server_name);
	void apply_denial(Tracked &flow);
	[[nodiscard]] std::optional<history::Record> continuation(const Tracked &flow,
								  const Describe &describe) const;
	void read(Tracked &flow, const Reading &reading, const Describe &describe);

	history::Aggregator &aggregator_;
	const std::int64_t since_ms_;
	const SetRule set_rule_;
	std::mutex mutex_;
	RecentMap<Key, Tracked> recent_{start_limit_count};
	std::map<Key, Tracked> scanned_; // New flows must not evict these, or their bytes would count twice.
};

} // namespace neuwerk::daemon
