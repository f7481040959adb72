// Numbers the events, and derives a reader's losses from the gaps.
#include "dataplane/events/backlog.h"

#include <algorithm>
#include <thread>

namespace neuwerk::dataplane {

void Backlog::push(const EventRecord &record, const model::FlowDetails &details)
{
	if (entries_.size() == limit_count_)
		entries_.pop_front();
	entries_.push_back({next_++, record, details});
}

void Backlog::add(const v1::EventBatch &batch)
{
	const std::scoped_lock lock(mutex_);
	next_ += batch.lost();
	for_each_record(batch, std::bind_front(&Backlog::push, this));
	added_.notify_all();
}

void Backlog::add(const EventRecord &record, const model::FlowDetails &details)
{
	const std::scoped_lock lock(mutex_);
	push(record, details);
	added_.notify_all();
}

std::uint64_t Backlog::resume(std::uint64_t position)
{
	const std::scoped_lock lock(mutex_);
	limit_count_ = event_limit_count;
	if (position == 0)
		return entries_.empty() ? next_ : entries_.front().position;
	return position < first_ || position > next_ ? first_ : position;
}

v1::EventBatch Backlog::read(std::uint64_t &position, std::chrono::milliseconds timeout)
{
	// A message for each event would cost more than its flow.
	constexpr std::chrono::milliseconds batching_delay(2);
	v1::EventBatch batch;
	std::unique_lock lock(mutex_);
	if (!added_.wait_for(lock, timeout,
			     [&] { return !entries_.empty() && entries_.back().position >= position; }))
		return batch;
	if (next_ - position < batch_limit_count) {
		lock.unlock();
		std::this_thread::sleep_for(batching_delay);
		lock.lock();
	}
	auto entry = std::ranges::lower_bound(entries_, position, {}, &Entry::position);
	for (std::size_t count = 0; count < batch_limit_count && entry != entries_.end(); count++, ++entry) {
		append(batch, entry->record, {}, entry->details);
		batch.set_lost(batch.lost() + entry->position - position);
		position = entry->position + 1;
	}
	return batch;
}

} // namespace neuwerk::dataplane
