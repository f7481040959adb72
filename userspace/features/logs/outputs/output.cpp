// Writes the queue in batches, and retries with backoff.
#include "features/logs/outputs/output.h"

#include "base/log.h"
#include "base/text.h"

#include <csignal>

namespace neuwerk::logs {

namespace {

std::size_t memory_of(const Record &record)
{
	return sizeof record + record.body.size();
}

} // namespace

void Output::start()
{
	thread_ = std::jthread([this](const std::stop_token &stop) {
		// A closed TLS connection or a file size limit must fail the write, not end the process.
		sigset_t signals;
		sigemptyset(&signals);
		sigaddset(&signals, SIGPIPE);
		sigaddset(&signals, SIGXFSZ);
		pthread_sigmask(SIG_BLOCK, &signals, nullptr);
		while (!stop.stop_requested())
			deliver(next_batch(stop), stop);
	});
}

void Output::stop(Instant deadline)
{
	if (!thread_.joinable())
		return;
	std::unique_lock lock(mutex_);
	changed_.wait_until(lock, deadline, [this] { return status_.queued == 0 || !status_.error.empty(); });
	lock.unlock();
	thread_ = {};
	if (const std::uint64_t count = status().queued; count > 0)
		log::warning(text("log output ", settings.name, ": ", count, " queued records are lost"));
}

void Output::push(const Record &record)
{
	const std::size_t limit_bytes = std::size_t{settings.queue_mib} << 20;
	const std::size_t reserve_bytes = record.may_use_reserve ? 0 : limit_bytes / reserve_divisor;
	const std::scoped_lock lock(mutex_);
	if (queued_bytes_ + memory_of(record) + reserve_bytes > limit_bytes) {
		status_.lost++;
		lost_at_ = clock_.now();
		return;
	}
	queue_.push_back(record);
	queued_bytes_ += memory_of(record);
	if (status_.queued++ == 0)
		changed_.notify_all();
}

OutputStatus Output::status() const
{
	const std::scoped_lock lock(mutex_);
	OutputStatus status = status_;
	if (status.error.empty() && writing_since_ && clock_.now() - *writing_since_ >= stall_time)
		status.error = "the destination does not accept data";
	status.has_lost_recently = lost_at_ && clock_.now() - *lost_at_ < loss_warning_time;
	return status;
}

std::vector<Record> Output::next_batch(const std::stop_token &stop)
{
	std::unique_lock lock(mutex_);
	changed_.wait(lock, stop, [this] { return !queue_.empty(); });
	changed_.wait_for(lock, stop, gathering_time, [this] { return queue_.size() >= batch_limit_count; });
	const auto end =
		queue_.begin() + static_cast<std::ptrdiff_t>(std::min(queue_.size(), batch_limit_count));
	std::vector<Record> batch(std::make_move_iterator(queue_.begin()), std::make_move_iterator(end));
	queue_.erase(queue_.begin(), end);
	writing_since_ = clock_.now();
	return batch;
}

void Output::deliver(Records records, const std::stop_token &stop)
{
	for (Duration pause = first_pause; !records.empty() && !stop.stop_requested();) {
		const Result<std::size_t> written = writer_->write(records, stop);
		const std::size_t count = written.value_or(0);
		std::unique_lock lock(mutex_);
		for (const Record &record : records.first(count))
			queued_bytes_ -= memory_of(record);
		records = records.subspan(count);
		status_.sent += count;
		status_.queued -= count;
		const bool was_working =
			std::exchange(status_.error, written ? "" : written.error().what).empty();
		writing_since_ = records.empty() ? std::nullopt : std::optional(clock_.now());
		lock.unlock();
		changed_.notify_all();
		if (written) {
			if (!was_working)
				log::info(text("log output ", settings.name, " works again"));
			continue;
		}
		if (was_working)
			log::warning(text("log output ", settings.name, ": ", written.error().what));
		lock.lock();
		changed_.wait_for(lock, stop, pause, [] { return false; });
		pause = std::min(2 * pause, longest_pause);
	}
}

} // namespace neuwerk::logs
