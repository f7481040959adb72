// Evicts unused grants when a name or the table has too many.
//
// A connection may be younger than the last sweep, so each eviction has three steps:
//
// 1. It reads the open connections.
// 2. It removes the oldest grants that have none.
// 3. It reads the connections again, and restores the grants of those that began in between.
//
// Reading takes time. Evictions therefore come in batches, and most of them are part of a sweep.
#pragma once

#include "features/dns/proxy/grant_expiry.h"

namespace neuwerk::names {

struct EvictedGrant {
	model::GroupNumber group;
	std::string name;
	HostAddress entry;
};
using EvictedGrants = std::vector<EvictedGrant>;

// Reads the open connections to the addresses of these grants. It needs no lock.
[[nodiscard]] std::vector<Contact> contacts_of(const EvictedGrants &evicted, const Grants::Options &options);

class GrantEviction {
public:
	// Trimming names between sweeps pauses for this multiple of its last duration.
	static constexpr int pause_factor = 9;

	GrantEviction(const Grants::Options &options, HostTable &table, AliasIndex &aliases,
		      GrantExpiry &expiry)
	    : options_(options), table_(table), aliases_(aliases), expiry_(expiry)
	{
	}

	void evict_if_full(std::int64_t now_s);
	// Trims all names if this one would have twice its unused addresses. A full name ends the pause,
	// unless so many of its addresses are in use that trimming gains little.
	void make_room(const Host &host, std::span<const Address> coming, std::int64_t now_s);

	// Steps 2 and 3 of a sweep.
	[[nodiscard]] EvictedGrants sweep(const std::vector<Contact> &contacts, std::int64_t now_s,
					  const Pause &pause);
	void restore_used(const EvictedGrants &evicted, const std::vector<Contact> &contacts);

	std::uint64_t evicted_count = 0;

private:
	[[nodiscard]] std::vector<Host *> hosts_in_eviction_order() const;
	[[nodiscard]] std::vector<Host *> crowded_hosts() const;
	void trim(Host &host, const std::vector<Contact> &contacts, std::span<const Address> coming,
		  std::int64_t now_s, EvictedGrants &evicted);
	void evict(Host &host, std::size_t index);
	void drop_if_no_address(Host &host);

	const Grants::Options &options_;
	HostTable &table_;
	AliasIndex &aliases_;
	GrantExpiry &expiry_;
	bool is_all_in_use_ = false; // Eviction is futile until the next sweep.
	Instant pause_end_{};
};

} // namespace neuwerk::names
