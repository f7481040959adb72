// Records answers as the grants of one policy generation. Only one thread may use it at a time.
#pragma once

#include "features/dns/proxy/grant_eviction.h"

#include <set>

namespace neuwerk::names {

class GrantIndex {
public:
	GrantIndex(std::shared_ptr<const GrantPolicy> policy, const Grants::Options &options,
		   Refresher &refresher);

	[[nodiscard]] Result<> bind(const Grants::Answered &answered, std::int64_t now_s);
	// Returns false if the policy refuses the grant. With `is_own`, it is shared with the zone.
	[[nodiscard]] bool adopt(const Grant &grant, std::int64_t now_s, bool is_own = false);
	[[nodiscard]] EvictedGrants sweep(const std::vector<Contact> &contacts,
					  const std::vector<Contact> &closed, std::int64_t now_s,
					  const Pause &pause)
	{
		expiry_.mark_used(closed, now_s, pause);
		expiry_.sweep(contacts, now_s, pause);
		return eviction_.sweep(contacts, now_s, pause);
	}
	void restore_used(const EvictedGrants &evicted, const std::vector<Contact> &contacts)
	{
		eviction_.restore_used(evicted, contacts);
	}

	// The next index is filled while this one serves queries. begin_handover() copies all hosts, and
	// end_handover() those that have changed since.
	struct Handover {
		std::shared_ptr<const GrantPolicy> policy;
		std::vector<Host::Pointer> hosts;
		std::uint64_t use_count, evicted_count;
		FillLevel limit; // for the hosts that move to another group
	};
	[[nodiscard]] Handover begin_handover(const Pause &pause);
	[[nodiscard]] Handover end_handover();
	// Returns whether all grants have fitted. With `contacts`, it takes only those that are in use.
	bool take_over(const Handover &before, const std::vector<Contact> *contacts = nullptr);

	[[nodiscard]] std::vector<std::string> origins_of(std::string_view target, const Address &client,
							  std::int64_t now_s) const;
	void for_each(const std::function<void(Grant)> &visit, const std::optional<Address> &address,
		      std::string_view name, const Pause &pause = {}) const;
	[[nodiscard]] Grants::Counts counts() const;
	[[nodiscard]] const GrantPolicy &policy() const
	{
		return *policy_;
	}
	[[nodiscard]] const HostTable &table() const
	{
		return table_;
	}
	[[nodiscard]] std::vector<Grant> &updates()
	{
		return table_.updates;
	}

private:
	void touch(Host &host);
	// Returns whether the answer was new to the host.
	[[nodiscard]] Result<bool> record(Host &host, const Grants::Answered &answered, std::int64_t now_s);
	void take_undelivered(Host &host, const Grants::Answered &answered, bool has_new_alias);
	void spread(const Grants::Answered &answered, std::int64_t now_s);
	[[nodiscard]] bool carry(const Host &old, model::GroupNumber group, bool is_update,
				 const std::vector<Contact> *contacts);

	const std::shared_ptr<const GrantPolicy> policy_;
	const Grants::Options &options_;
	HostTable table_;
	AliasIndex aliases_;
	GrantExpiry expiry_;
	GrantEviction
		eviction_; // It uses the shared Refresher, so take_over(), which has no lock, must not evict.
	bool is_handing_over_ = false;
	std::set<std::pair<model::GroupNumber, std::string>> changed_; // during a handover
};

} // namespace neuwerk::names
