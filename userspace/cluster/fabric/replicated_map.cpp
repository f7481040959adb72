// Indexes the entries by key, by stamp and by expiry. XXH3 computes buckets and versions.
#include "cluster/fabric/replicated_map.h"

#include <xxhash.h>

namespace neuwerk::fabric {

namespace {

std::uint64_t hash_of(std::string_view bytes)
{
	return XXH3_64bits(bytes.data(), bytes.size());
}

std::size_t bucket_of(std::string_view key)
{
	return hash_of(key) % ReplicatedMap::bucket_count;
}

} // namespace

const ReplicatedMap::Slot *ReplicatedMap::find(const std::string &key) const
{
	const Bucket &bucket = buckets_[bucket_of(key)];
	const auto found = bucket.find(key);
	return found == bucket.end() ? nullptr : &*found;
}

Stamp ReplicatedMap::end_of_life(std::int64_t wall_ms) const
{
	return stamp_at(wall_ms - settings_.max_lifetime.count() + 1);
}

bool ReplicatedMap::is_update(const wire::Entry &entry, std::int64_t wall_ms) const
{
	if (entry.stamp() <= std::max(horizon_, end_of_life(wall_ms)))
		return false;
	const Slot *held = find(entry.key());
	return !held ||
	       std::pair(entry.stamp(), entry.origin()) > std::pair(held->second.stamp, held->second.origin);
}

void ReplicatedMap::store(const wire::Entry &entry)
{
	const std::size_t index = bucket_of(entry.key());
	if (const auto held = buckets_[index].find(entry.key()); held != buckets_[index].end())
		erase(*held);
	const std::uint64_t version =
		hash_of(big_endian(entry.stamp()) + big_endian(entry.origin()) + entry.key());
	Entry made{entry.expires_ms() ? entry.value() : "", entry.stamp(), entry.origin(), entry.expires_ms(),
		   version};
	Slot &slot = *buckets_[index].emplace(entry.key(), std::move(made)).first;
	digests_[index] ^= version;
	sum_ ^= version;
	bytes_ += slot.first.size() + slot.second.value.size();
	by_stamp_.emplace(entry.stamp(), &slot);
	if (entry.expires_ms())
		by_expiry_.emplace(entry.expires_ms(), &slot);
	while (by_stamp_.size() > settings_.limit_count || bytes_ > settings_.limit_bytes)
		raise_horizon(by_stamp_.begin()->first);
}

void ReplicatedMap::erase(Slot &slot)
{
	const auto &[key, entry] = slot;
	const std::size_t index = bucket_of(key);
	digests_[index] ^= entry.version;
	sum_ ^= entry.version;
	bytes_ -= key.size() + entry.value.size();
	by_stamp_.erase({entry.stamp, &slot});
	by_expiry_.erase({entry.expires_ms, &slot});
	buckets_[index].erase(buckets_[index].find(key));
}

void ReplicatedMap::erase_until(Stamp stamp)
{
	while (!by_stamp_.empty() && by_stamp_.begin()->first <= stamp)
		erase(*by_stamp_.begin()->second);
}

void ReplicatedMap::raise_horizon(Stamp horizon)
{
	horizon_ = std::max(horizon_, horizon);
	erase_until(horizon_);
}

// A clock that was ahead has expired values that peers still have. Erasing those tombstones lets anti-entropy
// restore the values.
void ReplicatedMap::take_back_expiries(std::int64_t wall_ms)
{
	last_expired_ms_ = wall_ms;
	for (auto next = by_stamp_.begin(); next != by_stamp_.end();)
		if (Slot &slot = *(next++)->second; slot.second.expired_ms > wall_ms)
			erase(slot);
}

void ReplicatedMap::expire(std::int64_t wall_ms)
{
	if (wall_ms < last_expired_ms_)
		take_back_expiries(wall_ms);
	erase_until(end_of_life(wall_ms));
	while (!by_expiry_.empty() && by_expiry_.begin()->first <= wall_ms) {
		Slot &slot = *by_expiry_.extract(by_expiry_.begin()).value().second;
		bytes_ -= slot.second.value.size();
		std::string().swap(slot.second.value);
		slot.second.expired_ms = std::exchange(slot.second.expires_ms, 0);
		last_expired_ms_ = std::max(last_expired_ms_, slot.second.expired_ms);
	}
}

void ReplicatedMap::take_back(NodeId origin, Stamp after)
{
	if (horizon_ > after)
		horizon_ = 0;
	for (auto next = by_stamp_.lower_bound({after + 1, nullptr}); next != by_stamp_.end();) {
		Slot &slot = *(next++)->second;
		if (slot.second.origin == origin)
			erase(slot);
	}
}

wire::Entry ReplicatedMap::to_wire(const Slot &slot)
{
	wire::Entry entry;
	entry.set_key(slot.first);
	entry.set_value(slot.second.value);
	entry.set_stamp(slot.second.stamp);
	entry.set_origin(slot.second.origin);
	entry.set_expires_ms(slot.second.expires_ms);
	return entry;
}

} // namespace neuwerk::fabric
