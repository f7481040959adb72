// Moves the records of an Aggregator to the database, and recovers from faults of the disk and the clock.
#pragma once

#include "telemetry/history/aggregator.h"
#include "telemetry/history/database.h"
#include "base/clock.h"

#include <atomic>

namespace neuwerk::history {

// Safe from every thread.
class Store {
public:
	static constexpr Duration tick_period = std::chrono::seconds(15);
	// A clock that is far ahead would expire everything, so expiry waits after a start or a step of the
	// clock.
	static constexpr Duration expiry_delay = std::chrono::hours(1);
	static constexpr Duration cleanup_time = std::chrono::seconds(1); // in each tick
	static constexpr std::size_t reader_limit_count = 4;

	struct Options {
		std::string path;
		std::int64_t limit_bytes, age_limit_ms;
		const Clock &clock;
		std::function<std::int64_t()> now_ms;
		std::function<bool()> has_disk_space = [] { return true; };
		std::function<void(const Record &)> on_record = [](const Record &) {};
	};
	Store(Aggregator &aggregator, Options options) : aggregator_(aggregator), options_(std::move(options))
	{
	}

	void tick();
	// `query` sees all events so far.
	[[nodiscard]] Result<> read(const std::function<Result<>(Database &)> &query);

	struct Health {
		std::string fault;
		std::uint64_t file_bytes = 0, lost_count = 0;
	};
	[[nodiscard]] Health health() const;

private:
	[[nodiscard]] Result<> flush();
	[[nodiscard]] Result<> clean_up();
	void report(const Result<> &outcome);

	Aggregator &aggregator_;
	const Options options_;
	std::atomic<std::size_t> reader_count_ = 0;
	std::mutex mutex_;
	std::optional<Database> database_;
	Instant minute_ends_{}, expiry_starts_{};
	std::optional<std::int64_t> clock_offset_ms_;
	mutable std::mutex health_mutex_;
	Health health_;
};

} // namespace neuwerk::history
