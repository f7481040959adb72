// Expires grants. A grant stays while a flow of its group uses the address.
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
	// Records a use, which lets a grant be refreshed. hold() must follow.
	void mark_used(const std::vector<Contact> &closed, std::int64_t now_s);
	// Marks and extends the grants that are in use.
	void hold(const std::vector<Contact> &contacts, std::int64_t now_s);
	[[nodiscard]] bool is_used(const Host &host, const Address &address,
				   const std::vector<Contact> &contacts) const;
	void expire(Host &host, std::size_t index);

private:
	using Entries = std::vector<std::pair<Host *, HostAddress *>>;
	[[nodiscard]] Entries find_used(const std::vector<Contact> &contacts); // It clears every is_in_use.

	const NameRules &rules_;
	const Grants::Options &options_;
	HostTable &table_;
	AliasIndex &aliases_;
	Refresher &refresher_;
};

} // namespace neuwerk::names
