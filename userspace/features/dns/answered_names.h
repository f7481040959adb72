// Remembers for which names a client received an address, and when.
#pragma once

#include "base/clock.h"
#include "base/ip.h"

#include <boost/container_hash/hash.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include <bit>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace neuwerk::daemon {

// Safe from every thread. It has two generations and reuses their memory, because freeing one would delay the
// DNS proxy.
class AnsweredNames {
public:
	// An answer counts only if its name differs from the previous one for that client and address.
	static constexpr std::size_t answer_limit_count = 32'768;
	static constexpr int search_limit_count = 1024; // answers for one client and address

	void put(const Address &client, const Address &address, std::string_view name, Instant time)
	{
		const std::scoped_lock lock(mutex_);
		if (2 * new_.count >= answer_limit_count) {
			std::swap(new_, old_);
			new_.latest.clear();
			new_.count = 0;
		}
		const Key key = key_of(client, address);
		const std::size_t hash = std::hash<std::string_view>()(name);
		const auto [entry, is_new] = new_.latest.try_emplace(key);
		if (std::exchange(entry->second.name_hash, hash) == hash && !is_new)
			return;
		if (const auto before = is_new ? old_.latest.find(key) : old_.latest.end();
		    before != old_.latest.end() && before->second.name_hash == hash)
			time = old_.answers[before->second.index].since;
		if (new_.count == new_.answers.size())
			new_.answers.emplace_back();
		Answer &answer = new_.answers[new_.count];
		answer.name = name;
		answer.since = time;
		answer.previous = std::exchange(entry->second.index, new_.count++);
	}

	// Returns the name of the last answer up to `time`, or an empty one.
	[[nodiscard]] std::string find(const Address &client, const Address &address,
				       Instant time = Instant::max()) const
	{
		const std::scoped_lock lock(mutex_);
		int searched_count = 0;
		for (const Generation *each : {&new_, &old_}) {
			const auto found = each->latest.find(key_of(client, address));
			for (std::size_t index = found == each->latest.end() ? none : found->second.index;
			     index != none && searched_count++ < search_limit_count;
			     index = each->answers[index].previous)
				if (each->answers[index].since <= time)
					return each->answers[index].name;
		}
		return {};
	}

private:
	static constexpr std::size_t none = SIZE_MAX;
	using Key = std::array<std::uint64_t, 4>;
	struct Answer {
		std::string name;
		Instant since;
		std::size_t previous = none; // for the same client and address
	};
	struct Latest {
		std::size_t index = none;  // in `answers`
		std::size_t name_hash = 0; // It spares a repeated answer two cache misses.
	};
	struct Generation {
		boost::unordered_flat_map<Key, Latest> latest;
		std::vector<Answer> answers;
		std::size_t count = 0; // of the answers in use
	};

	[[nodiscard]] static Key key_of(const Address &client, const Address &address)
	{
		return std::bit_cast<Key>(std::array{client.bytes(), address.bytes()});
	}

	mutable std::mutex mutex_;
	Generation new_, old_;
};

} // namespace neuwerk::daemon
