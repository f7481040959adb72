// Keeps the latest DNS queries while a client reads them.
#pragma once

#include "base/clock.h"
#include "features/dns/proxy/proxy.h"
#include "telemetry/events/dns_events.h"

#include <boost/json.hpp>

#include <atomic>
#include <deque>

namespace neuwerk::daemon {

[[nodiscard]] std::string query_type_name(std::uint16_t type);

// Safe from every thread.
class QueryLog {
public:
	static constexpr std::size_t limit_count = 2000;
	static constexpr Duration reader_timeout = std::chrono::minutes(1);
	static constexpr Duration audit_timeout = std::chrono::hours(1);

	explicit QueryLog(const Clock &clock) : clock_(clock) {}

	void add(const telemetry::AnsweredQuery &query, std::int64_t now_ms);
	// Sets is_watched, because the findings of audited traffic need the answers that clients receive.
	void on_audited_traffic();
	void tick();

	struct Filter {
		std::optional<Network> clients;
		std::string name_part;
		std::size_t limit;
	};
	// Returns the newest first. Queries are recorded for reader_timeout after each call.
	[[nodiscard]] boost::json::array read(const Filter &filter);

	std::atomic<bool> is_watched = false; // whether a reader or the findings need answered queries

private:
	struct Entry {
		std::int64_t time_ms;
		telemetry::AnsweredQuery query; // The members below replace its views, except `reason`.
		std::string name, group, rule;
		std::vector<Address> addresses;
	};

	const Clock &clock_;
	std::mutex mutex_;
	Instant read_until_{}, audited_until_{};
	std::deque<Entry> entries_; // newest first
};

} // namespace neuwerk::daemon
