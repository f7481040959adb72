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

	void sweep(const std::vector<Contact> &contacts, std::int64_t now_s, const Pause &pause);
	// Records a use, which lets a grant be refreshed.
	void mark_used(const std::vector<Contact> &closed, std::int64_t now_s, const Pause &pause);
	// Marks and extends the grants that are in use.
	void hold(const std::vector<Contact> &contacts, std::int64_t now_s, const Pause &pause = {});
	[[nodiscard]] bool is_used(const Host &host, const Address &address,
				   const std::vector<Contact> &contacts) const;
	void expire(Host &host, std::size_t index);

private:
	using UseVisitor = std::function<void(Host &, HostAddress &, bool is_used)>;
	struct GrantKey { // Unlike a pointer, it stays valid during a pause.
		model::GroupNumber group;
		std::string name;
		Address address;
	};
	void for_each_use(const std::vector<Contact> &contacts, const UseVisitor &visit, const Pause &pause);
	void rank_names(const std::vector<GrantKey> &used, const UseVisitor &visit);

	const NameRules &rules_;
	const Grants::Options &options_;
	HostTable &table_;
	AliasIndex &aliases_;
	Refresher &refresher_;
};

} // namespace neuwerk::names
