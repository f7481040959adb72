// Keeps the most recently written values, in two generations.
#pragma once

#include <map>
#include <utility>

namespace neuwerk {

template <typename Key, typename Value>
class RecentMap {
public:
	explicit RecentMap(std::size_t limit_count) : limit_count_(limit_count) {}

	void put(const Key &key, Value value)
	{
		if (2 * new_.size() >= limit_count_)
			old_ = std::exchange(new_, {});
		new_.insert_or_assign(key, std::move(value));
	}
	// The pointer is valid until the next change. Returns null if the key is absent.
	[[nodiscard]] Value *find(const Key &key)
	{
		for (auto *generation : {&new_, &old_})
			if (const auto found = generation->find(key); found != generation->end())
				return &found->second;
		return nullptr;
	}
	void erase(const Key &key)
	{
		new_.erase(key);
		old_.erase(key);
	}

private:
	std::size_t limit_count_;
	std::map<Key, Value> new_, old_;
};

} // namespace neuwerk
