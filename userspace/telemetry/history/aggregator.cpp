// Finds the record of an event by a hash of all its fields.
#include "telemetry/history/aggregator.h"

#include "base/printable.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace neuwerk::history {

std::int64_t Aggregator::id_of(const Record &record) const
{
	constexpr std::uint64_t multiplier = 0x9e3779b97f4a7c15;
	std::uint64_t hash = seed_;
	const auto mix = [&](std::uint64_t word) { hash = (std::rotl(hash, 32) ^ word) * multiplier; };
	mix(record.position.time_ms / minute_ms);
	mix(static_cast<std::uint64_t>(record.hostname_source) << 48 | std::uint64_t{record.port} << 32 |
	    static_cast<unsigned>(record.kind) << 24 | static_cast<unsigned>(record.verdict) << 16 |
	    unsigned{record.protocol} << 8 | (record.is_inbound ? 2U : 0U) | (record.is_aggregate ? 1U : 0U));
	const std::array addresses{record.client.bytes(), record.address.bytes()};
	for (const std::string_view part : std::initializer_list<std::string_view>{
		     {reinterpret_cast<const char *>(addresses.data()), sizeof addresses},
		     record.hostname,
		     record.group,
		     record.rule,
		     record.detail,
		     record.workload})
		mix(std::hash<std::string_view>()(part));
	return static_cast<std::int64_t>(hash >> 12);
}

Aggregator::Handle Aggregator::create(Record record, std::int64_t id)
{
	if (entries_.size() >= pending_limit_count) {
		lost_count_++;
		return nullptr;
	}
	for (std::string *text :
	     {&record.hostname, &record.group, &record.rule, &record.detail, &record.workload})
		*text = printable(printable(*text).substr(0, text_limit_bytes));
	record.position.id = id;
	record.amounts = {};
	record.span_ms = 0;
	return entries_[id] = std::make_shared<Entry>(Entry{std::move(record)});
}

// Returns a new entry, or the one that sums the events beyond a limit.
Aggregator::Handle Aggregator::entry_within_limits(const Record &record, std::int64_t id)
{
	const bool is_full = entries_.size() - correction_count_ >= record_limit_count;
	const bool has_share = !is_full || known_.contains(record.client);
	const Address client = has_share ? record.client : Address();
	Share &share = shares_[{client, record.kind, record.verdict, record.is_inbound}];
	if (has_share && share.count++ < (is_full ? reserve_count : client_limit_count_))
		return create(record, id);
	if (share.sum &&
	    share.sum->record.position.time_ms / minute_ms == record.position.time_ms / minute_ms)
		return share.sum;
	const Record sum{record.position, client, record.kind, record.verdict, record.is_inbound, true};
	const auto found = entries_.find(id_of(sum));
	return share.sum = found != entries_.end() ? found->second : create(sum, id_of(sum));
}

Aggregator::Handle Aggregator::add(const Record &record)
{
	const std::int64_t id = id_of(record);
	const std::scoped_lock lock(mutex_);
	const auto found = entries_.find(id);
	Handle entry = found != entries_.end() ? found->second : entry_within_limits(record, id);
	if (entry)
		count(entry, record.amounts, record.position.time_ms);
	return entry;
}

void Aggregator::add_to(const Handle &entry, const Amounts &more, std::int64_t last_ms)
{
	const std::scoped_lock lock(mutex_);
	count(entry, more, last_ms);
}

void Aggregator::move(const Handle &from, const Handle &to, const Amounts &moved)
{
	const std::int64_t bytes = moved.bytes_out + moved.bytes_in;
	const std::scoped_lock lock(mutex_);
	count(to, {moved.count, moved.bytes_out, moved.bytes_in, bytes});
	count(from, {-moved.count, -moved.bytes_out, -moved.bytes_in, -bytes});
}

Aggregator::Handle Aggregator::correct(const Handle &from, const Record &record)
{
	const std::int64_t id = id_of(record);
	std::unique_lock lock(mutex_);
	const auto found = entries_.find(id);
	Handle to = found != entries_.end() ? found->second : nullptr;
	if (!to && correction_count_ < record_limit_count &&
	    shares_[{record.client, record.kind, record.verdict, record.is_inbound}].correction_count++ <
		    client_limit_count_) {
		to = create(record, id);
		correction_count_ += to ? 1 : 0;
	}
	lock.unlock();
	if (!to)
		return from;
	move(from, to, record.amounts);
	add_to(to, {}, record.position.time_ms);
	return to;
}

void Aggregator::count(const Handle &entry, const Amounts &more, std::int64_t last_ms)
{
	if (!entry->is_pending && pending_.size() == pending_limit_count) {
		lost_count_++;
		return;
	}
	entry->record.amounts += more;
	entry->record.span_ms = std::max(entry->record.span_ms, last_ms - entry->record.position.time_ms);
	if (!std::exchange(entry->is_pending, true))
		pending_.push_back(entry);
}

std::vector<Record> Aggregator::take()
{
	std::unique_lock lock(mutex_);
	const std::vector<Handle> taken = std::exchange(pending_, {});
	lock.unlock();
	std::vector<Record> records;
	records.reserve(taken.size());
	for (const Handle &entry : taken) {
		const std::scoped_lock briefly(mutex_); // The DNS proxy must not wait for the whole copy.
		if (entry->record.amounts != Amounts())
			records.push_back(entry->record);
		entry->record.amounts = {};
		entry->is_pending = false;
	}
	return records;
}

void Aggregator::start_minute(const std::vector<Address> &known)
{
	decltype(known_) addresses(known.begin(), known.end());
	decltype(entries_) entries; // These are freed outside the lock.
	decltype(shares_) shares;
	const std::scoped_lock lock(mutex_);
	known_.swap(addresses);
	entries_.swap(entries);
	shares_.swap(shares);
	correction_count_ = 0;
}

Record Aggregator::record_of(const Handle &entry) const
{
	const std::scoped_lock lock(mutex_);
	return entry->record;
}

std::uint64_t Aggregator::lost_count() const
{
	const std::scoped_lock lock(mutex_);
	return lost_count_;
}

} // namespace neuwerk::history
