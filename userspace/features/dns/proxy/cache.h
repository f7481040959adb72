// Caches answers until their TTL ends, and a little longer in case no upstream answers (RFC 8767).
#pragma once

#include "base/clock.h"
#include "features/dns/proxy/answer.h"

#include <boost/unordered/unordered_flat_map.hpp>

#include <list>

namespace neuwerk::names {

class Cache {
public:
	// Beyond `limit_bytes`, the least recently used entries are evicted.
	Cache(std::size_t limit_bytes, std::uint32_t stale_s) : limit_bytes_(limit_bytes), stale_s_(stale_s)
	{
	}

	struct Found {
		const Answer *answer = nullptr; // valid until the next change; null: a miss
		std::uint32_t age_s = 0;
		bool is_stale = false;
		Grants::Receipt *receipt = nullptr;
	};
	[[nodiscard]] Found find(std::string_view key, Instant now);
	void put(const std::string &key, Answer answer, Instant now); // replaces an existing entry
	void clear();

	[[nodiscard]] std::size_t size() const
	{
		return entries_.size();
	}

private:
	struct Entry {
		std::string key;
		Instant since;
		Answer answer;
		Grants::Receipt receipt{};

		[[nodiscard]] std::size_t bytes() const;
	};
	using Entries = std::list<Entry>; // most recently used first
	void erase(Entries::iterator entry);

	std::size_t limit_bytes_, bytes_ = 0;
	std::uint32_t stale_s_;
	Entries entries_;
	boost::unordered_flat_map<std::string_view, Entries::iterator> by_key_;
};

} // namespace neuwerk::names
