// Keeps each change until it is committed, and erases the sessions that have expired.
#include "features/users/login_records.h"

#include "base/json_fields.h"
#include "store/records/records.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

std::vector<state::Operation> erasures_of_old(const state::Store &store, std::int64_t now_ms)
{
	std::vector<state::Operation> erasures;
	for (const std::string_view prefix : {records::key::sessions, records::key::user_names}) {
		auto all = store.list(prefix).value_or(std::vector<state::Record>());
		std::ranges::sort(all, std::greater(), &state::Record::changed_ms);
		for (std::size_t index = 0;
		     index < all.size() && erasures.size() < LoginRecords::pending_limit_count; index++)
			if (index >= LoginRecords::limit_count ||
			    (prefix == records::key::sessions &&
			     json_fields::Reader(all[index].value, "session").number("expires") <
				     now_ms / 1000))
				erasures.push_back(state::erase(all[index].key));
	}
	return erasures;
}

} // namespace

void LoginRecords::put(const std::string &key, std::string value)
{
	const std::scoped_lock lock(mutex_);
	if (key.size() <= state::key_limit_bytes &&
	    (pending_.size() < pending_limit_count || pending_.contains(key)))
		pending_[key] = std::move(value);
}

std::string LoginRecords::get(const state::Store &store, const std::string &key) const
{
	if (const std::scoped_lock lock(mutex_); pending_.contains(key))
		return pending_.at(key);
	const auto record = store.get(key).value_or(std::nullopt);
	return record ? record->value : "";
}

Result<std::map<std::string, std::string>> LoginRecords::list(const state::Store &store,
							      std::string_view prefix) const
{
	std::unique_lock lock(mutex_);
	auto all = pending_;
	lock.unlock();
	return store.list(prefix).transform([&](const std::vector<state::Record> &stored) {
		for (const state::Record &record : stored)
			all.emplace(record.key, record.value);
		std::erase_if(all, [&](const auto &each) {
			return each.second.empty() || !each.first.starts_with(prefix);
		});
		return all;
	});
}

void LoginRecords::flush(state::Store &store, std::int64_t now_ms)
{
	std::unique_lock lock(mutex_);
	if (pending_.empty() || std::exchange(is_writing_, true))
		return;
	const auto sent = pending_;
	lock.unlock();
	std::vector<state::Operation> operations = erasures_of_old(store, now_ms);
	for (const auto &[key, value] : sent)
		operations.push_back(value.empty() ? state::erase(key) : state::put(key, value));
	store.write({std::move(operations), "neuwerkd"}, [self = shared_from_this(),
							  sent](const auto &written) {
		const std::scoped_lock done(self->mutex_);
		self->is_writing_ = false;
		std::erase_if(self->pending_, [&](const auto &each) {
			return written && sent.contains(each.first) && sent.at(each.first) == each.second;
		});
	});
}

} // namespace neuwerk::daemon
