// Implements the cache as an LRU list with a hash index.
#include "features/dns/proxy/cache.h"

namespace neuwerk::names {

std::size_t Cache::Entry::bytes() const
{
	constexpr std::size_t allocator_bytes = 320; // nodes, headers of six blocks, an extended error
	std::size_t alias_bytes = sizeof(Alias) * answer.aliases.capacity();
	for (const Alias &alias : answer.aliases)
		alias_bytes += alias.target.size();
	return sizeof(Entry) + alias_bytes + allocator_bytes + key.size() + answer.message.size() +
	       2 * answer.ttl_offsets.capacity() + sizeof(Address) * answer.addresses.capacity();
}

Cache::Found Cache::find(std::string_view key, Instant now)
{
	const auto found = by_key_.find(key);
	if (found == by_key_.end())
		return {};
	const auto entry = found->second;
	// The cache misses for the parts of the reply then overlap.
	__builtin_prefetch(entry->answer.message.data());
	__builtin_prefetch(entry->answer.ttl_offsets.data());
	__builtin_prefetch(entry->answer.addresses.data());
	__builtin_prefetch(&entry->answer.aliases);
	const auto age_s = (now - entry->since) / std::chrono::seconds(1);
	if (age_s >= entry->answer.lifetime_s + stale_s_) {
		erase(entry);
		return {};
	}
	entries_.splice(entries_.begin(), entries_, entry);
	return {&entry->answer, static_cast<std::uint32_t>(age_s), age_s >= entry->answer.lifetime_s,
		&entry->receipt};
}

void Cache::put(const std::string &key, Answer answer, Instant now)
{
	if (const auto found = by_key_.find(key); found != by_key_.end())
		erase(found->second);
	if (answer.lifetime_s == 0 || limit_bytes_ == 0)
		return;
	const Entry &entry = entries_.emplace_front(Entry{key, now, std::move(answer)});
	by_key_.emplace(entry.key, entries_.begin());
	bytes_ += entry.bytes();
	while (bytes_ > limit_bytes_)
		erase(std::prev(entries_.end()));
}

void Cache::erase(Entries::iterator entry)
{
	bytes_ -= entry->bytes();
	by_key_.erase(entry->key);
	entries_.erase(entry);
}

void Cache::clear()
{
	by_key_.clear();
	entries_.clear();
	bytes_ = 0;
}

} // namespace neuwerk::names
