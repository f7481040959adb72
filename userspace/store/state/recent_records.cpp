// Implements the cache of recently written records.
#include "store/state/recent_records.h"

#include <utility>

namespace neuwerk::state {

std::optional<Record> RecentRecords::find(std::string_view key) const
{
	const std::lock_guard lock(mutex_);
	const auto found = committed_.find(key);
	return found == committed_.end() ? std::nullopt : std::optional(found->second);
}

void RecentRecords::stage(Record record, std::string_view value)
{
	remove(record.key);
	if (record.key.size() + value.size() > record_limit_bytes || staged_.size() == limit_count)
		return;
	record.value = value;
	std::string key = record.key;
	staged_.emplace(std::move(key), std::move(record));
}

void RecentRecords::remove(std::string_view key)
{
	const std::lock_guard lock(mutex_);
	for (ByKey *records : {&staged_, &committed_})
		if (const auto found = records->find(key); found != records->end())
			records->erase(found);
}

void RecentRecords::clear()
{
	const std::lock_guard lock(mutex_);
	staged_.clear();
	committed_.clear();
}

void RecentRecords::publish()
{
	const std::lock_guard lock(mutex_);
	if (committed_.size() + staged_.size() > limit_count)
		committed_.clear();
	committed_.merge(staged_);
}

} // namespace neuwerk::state
