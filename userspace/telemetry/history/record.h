// Defines one record of the history: equal events of one client within one minute.
#pragma once

#include "base/ip.h"
#include "telemetry/events/hostname.h"

#include <boost/json/fwd.hpp>
#include <string>
#include <string_view>

namespace neuwerk::history {

using telemetry::NameSource;

// history.db stores the numbers of both.
enum class Kind : std::uint8_t { connection, dns, request };
enum class Verdict : std::uint8_t { allowed, audited, denied };
inline constexpr std::array<std::string_view, 3> kind_names{"connection", "dns", "request"};
inline constexpr std::array<std::string_view, 3> verdict_names{"allowed", "audited", "denied"};

inline constexpr std::int64_t minute_ms = 60'000, hour_ms = 60 * minute_ms, day_ms = 24 * hour_ms;
inline constexpr std::size_t text_limit_bytes = 256;

// Orders the records of all nodes.
struct Position {
	std::int64_t time_ms = 0; // Unix time of the first event
	std::int64_t id = 0;      // a hash, below 2^52 for JavaScript

	auto operator<=>(const Position &) const = default;
};

struct Amounts {
	std::int64_t count = 0, bytes_out = 0, bytes_in = 0;
	std::int64_t moved_bytes = 0; // of those, taken from another record; it is not stored

	void operator+=(const Amounts &more)
	{
		count += more.count;
		bytes_out += more.bytes_out;
		bytes_in += more.bytes_in;
		moved_bytes += more.moved_bytes;
	}
	bool operator==(const Amounts &) const = default;
};

struct Record {
	Position position;
	Address client; // unspecified: not known
	Kind kind = Kind::connection;
	Verdict verdict = Verdict::allowed;
	bool is_inbound = false;   // `address` connected to `port` of the client.
	bool is_aggregate = false; // It sums the events beyond a limit, and has none of the next members.
	std::uint8_t protocol = 0;
	Address address = {};
	std::uint16_t port = 0;
	std::string hostname = {}, group = {}, rule = {}, detail = {}, workload = {};
	Amounts amounts{1};
	NameSource hostname_source = NameSource::unknown;
	std::int64_t span_ms = 0; // from the first event to the last event or packet
};

[[nodiscard]] boost::json::object to_json(const Record &record);
// Takes results of to_json() with the members `node` and `label`. No cell is a formula for a spreadsheet.
[[nodiscard]] std::string to_csv(const boost::json::array &records);

} // namespace neuwerk::history
