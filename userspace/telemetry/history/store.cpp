// Uses one connection for reads and writes, so that no reader lets the WAL grow.
#include "telemetry/history/store.h"

#include "base/log.h"

#include <algorithm>
#include <filesystem>

namespace neuwerk::history {

Result<> Store::flush()
{
	std::vector<Record> records = aggregator_.take();
	std::ranges::for_each(records, std::ref(options_.on_record));
	std::ranges::stable_sort(records, {}, &Record::client);
	Result<> done;
	if (!database_)
		done = Database::open(options_.path, options_.limit_bytes)
			       .transform([this](Database &&opened) { database_ = std::move(opened); });
	if (done && !options_.has_disk_space())
		done = fail(ErrorKind::resource_exhausted, "the disk is nearly full");
	if (done && database_ && !records.empty())
		done = database_->write(records, options_.now_ms());
	const std::scoped_lock lock(health_mutex_);
	health_.lost_count += done ? 0 : records.size();
	return done;
}

Result<> Store::clean_up()
{
	const Instant now = options_.clock.now();
	const std::int64_t now_ms = options_.now_ms(),
			   offset_ms = now_ms - now.time_since_epoch() / std::chrono::milliseconds(1);
	if (!clock_offset_ms_ || std::abs(offset_ms - *clock_offset_ms_) > hour_ms)
		expiry_starts_ = now + expiry_delay;
	clock_offset_ms_ = offset_ms;
	Result<bool> has_more = true;
	while (database_ && has_more.value_or(false) && options_.clock.now() < now + cleanup_time) {
		has_more = now < expiry_starts_ ? Result<bool>(false)
						: database_->expire(now_ms, options_.age_limit_ms);
		if (!has_more.value_or(true))
			has_more = database_->shrink(now_ms);
	}
	return has_more.transform([](bool) {});
}

void Store::report(const Result<> &outcome)
{
	// A second damaged file replaces the first, which bounds the disk space.
	if (!outcome && outcome.error().kind == ErrorKind::corrupt) {
		database_.reset();
		std::error_code ignored;
		for (const char *suffix : {"", "-wal", "-shm"})
			std::filesystem::rename(options_.path + suffix,
						options_.path + ".damaged.db" + suffix, ignored);
	}
	const std::string fault = outcome ? "" : "the history is not recorded: " + outcome.error().what;
	const std::uint64_t file_bytes = database_ ? database_->file_bytes() : 0;
	const std::scoped_lock lock(health_mutex_);
	if (!fault.empty() && fault != health_.fault)
		log::warning(fault);
	health_.fault = fault;
	health_.file_bytes = file_bytes;
}

void Store::tick()
{
	const std::scoped_lock lock(mutex_);
	const Result<> flushed = flush(), cleaned = clean_up();
	report(flushed ? cleaned : flushed);
	if (options_.clock.now() < minute_ends_)
		return;
	minute_ends_ = options_.clock.now() + std::chrono::minutes(1) - tick_period / 2;
	std::vector<Address> known;
	if (database_)
		std::ranges::transform(
			database_->clients(Database::Order::first_seen, Aggregator::known_limit_count)
				.value_or(std::vector<Client>()),
			std::back_inserter(known), &Client::address);
	aggregator_.start_minute(known);
}

Result<> Store::read(const std::function<Result<>(Database &)> &query)
{
	Result<> done = fail(ErrorKind::unavailable, "the history is busy with other searches: try again");
	if (reader_count_++ < reader_limit_count) {
		const std::scoped_lock lock(mutex_);
		done = flush();
		report(done);
		if (database_)
			done = query(*database_);
		if (!done && database_)
			report(done);
	}
	reader_count_--;
	return done;
}

Store::Health Store::health() const
{
	const std::scoped_lock lock(health_mutex_);
	return {health_.fault, health_.file_bytes, health_.lost_count + aggregator_.lost_count()};
}

} // namespace neuwerk::history
