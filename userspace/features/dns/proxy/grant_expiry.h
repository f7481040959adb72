// Expires and evicts grants. A grant stays while a flow of its group uses the address.
#pragma once

#include "features/dns/proxy/alias_index.h"

namespace neuwerk::names {

class GrantExpiry {
public:
	GrantExpiry(const NameRules &rules, const Grants::Options &options, HostTable &table,
		    AliasIndex &aliases, Refresher &refresher)
	    : rules_(rules), options_(options), table_(table), aliases_(aliases), refresher_(refresher)
	{
	}

	void sweep(const std::vector<Contact> &contacts, std::int64_t now_s);
	void evict_if_full();
	void evict_addresses(Host &host, std::span<const Address> coming);

	std::uint64_t evicted_count = 0;

private:
	void hold(const std::vector<Contact> &contacts, std::int64_t now_s);
	void expire(Host &host, std::size_t index);

	const NameRules &rules_;
	const Grants::Options &options_;
	HostTable &table_;
	AliasIndex &aliases_;
	Refresher &refresher_;
	bool is_all_in_use_ = false; // Eviction is futile until the next sweep.
};

} // namespace neuwerk::names
