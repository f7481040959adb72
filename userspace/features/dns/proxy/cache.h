// Caches answers until their TTL ends, and a little longer in case no upstream answers (RFC 8767).
#pragma once

#include "base/clock.h"
#include "features/dns/proxy/answer.h"

#include <boost/unordered/unordered_flat_map.hpp>

#include <list>

namespace neuwerk::names {

class Cache {
public:
	// Beyond `limit_bytes`, what was asked for longest ago goes.
	Cache(std::size_t limit_bytes, std::uint32_t stale_s) : limit_bytes_(limit_bytes), stale_s_(stale_s)
	{
	}

	struct Found {
		const Answer *answer = nullptr; // until the next change; null: none
		std::uint32_t age_s = 0;
		bool is_stale = false;
		Grants::Receipt *receipt = nullptr;
	};
	[[nodiscard]] Found find(std::string_view key, Instant now);
	void put(const std::string &key, Answer answer, Instant now); // in place of what was there
	void clear();

	[[nodiscard]] std::size_t size() const
	{
		return entries_.size();
	}

private:
	struct Entry {
		std::string key;
		Answer answer;
		Instant since;
		Grants::Receipt receipt{};

		[[nodiscard]] std::size_t bytes() const;
	};
	using Entries = std::list<Entry>; // the last asked for first
	void erase(Entries::iterator entry);

	std::size_t limit_bytes_, bytes_ = 0;
	std::uint32_t stale_s_;
	Entries entries_;
	boost::unordered_flat_map<std::string_view, Entries::iterator> by_key_;
};

} // namespace neuwerk::names
