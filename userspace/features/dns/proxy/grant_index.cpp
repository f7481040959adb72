// Adds grants from answers, from files and fabric members, and from the index of the previous policy.
#include "features/dns/proxy/grant_index.h"

#include "features/dns/proxy/answer.h"

#include <utility>

namespace neuwerk::names {

GrantIndex::GrantIndex(std::shared_ptr<const GrantPolicy> policy, const Grants::Options &options,
		       Refresher &refresher)
    : policy_(std::move(policy)), options_(options), table_(*policy_, options),
      aliases_(policy_->rules, table_), expiry_(policy_->rules, options, table_, aliases_, refresher),
      eviction_(options, table_, aliases_, expiry_)
{
}

void GrantIndex::touch(Host &host)
{
	host.last_use = ++table_.use_count;
	if (is_handing_over_)
		changed_.emplace(host.group, host.name());
}

Result<> GrantIndex::bind(const Grants::Answered &answered, std::int64_t now_s)
{
	const std::vector<model::GroupNumber> &others = answered.verdict.other_groups;
	bool is_new = false;
	for (std::size_t index = 0; index <= others.size(); index++) {
		eviction_.evict_if_full(now_s);
		Host *host = table_.find_or_add(index == 0 ? answered.verdict.group : others[index - 1],
						answered.name);
		if (!host)
			continue;
		const auto recorded = record(*host, answered, now_s);
		const bool has_effect = *host->membership != Membership();
		table_.drop_if_empty(*host);
		if (!recorded && has_effect)
			return std::unexpected(recorded.error());
		is_new |= recorded.value_or(false);
	}
	if (is_new && table_.target_count != 0)
		spread(answered, now_s);
	return {};
}

Result<bool> GrantIndex::record(Host &host, const Grants::Answered &answered, std::int64_t now_s)
{
	touch(host);
	const std::size_t update_count = table_.updates.size();
	bool is_new = aliases_.record(host, answered, now_s);
	const bool has_new_alias = table_.updates.size() != update_count;
	const std::string_view asked = answered.asked_target.empty() ? answered.name : answered.asked_target;
	HostAddress entry{.address = {},
			  .owner_hash = owner_hash_of(
				  answered.aliases.empty() ? asked : answered.aliases.back().target),
			  .answered_s = now_s,
			  .ttl_end_s = now_s + answered.ttl_s,
			  .until_s = now_s + std::max(answered.ttl_s, Grants::ttl_floor_s) + options_.idle_s};
	eviction_.make_room(host, answered.addresses, now_s);
	for (const Address &address : answered.addresses) {
		entry.address = address;
		auto merged = NW_TRY(table_.merge(host, entry, true));
		is_new |= merged;
	}
	if (answered.undelivered && (!host.membership->sets.empty() || !host.membership->denials.empty()))
		take_undelivered(host, answered, has_new_alias);
	return is_new;
}

// A grant from another node is delivered too, because a third node may not have received it yet. The aliases
// come first, because they decide which rules an address belongs to.
void GrantIndex::take_undelivered(Host &host, const Grants::Answered &answered, bool has_new_alias)
{
	std::vector<Grant> &grants = *answered.undelivered;
	const std::size_t first = grants.size();
	for (const Address &address : answered.addresses)
		if (const auto entry = std::ranges::find(host.addresses(), address, &HostAddress::address);
		    entry != host.addresses().end() && !entry->is_delivered) {
			entry->is_delivered = true;
			grants.push_back(table_.grant_of(host, *entry));
		}
	const std::size_t first_alias = grants.size();
	if (has_new_alias || first_alias != first)
		for (const AliasTarget &target : host.targets())
			grants.push_back(table_.grant_of(host, target));
	std::ranges::rotate(std::span(grants).subspan(first), std::span(grants).subspan(first_alias).begin());
}

// These times may come from another clock, so none may exceed what an answer could give.
bool GrantIndex::adopt(const Grant &grant, std::int64_t now_s, bool is_own)
{
	eviction_.evict_if_full(now_s);
	const model::GroupNumber group = policy_->rules.group_named(grant.group);
	const bool is_ungrouped =
		policy_->rules.has_packet_order() && grant.group == policy_->rules.group_name(NW_NO_GROUP);
	Host *host = group != NW_NO_GROUP || is_ungrouped ? table_.find_or_add(group, grant.name) : nullptr;
	if (!host)
		return false;
	touch(*host);
	const std::int64_t answered_s = std::min(grant.answered_s, now_s);
	const std::int64_t until_s = std::min(grant.until_s, now_s + ttl_limit_s + options_.idle_s);
	if (grant.target.empty()) {
		eviction_.make_room(*host, {&grant.address, 1}, now_s);
		(void)table_.merge(*host,
				   {grant.address, grant.is_in_use, false, 0, answered_s,
				    std::min(grant.ttl_end_s, now_s + ttl_limit_s), until_s, grant.used_s},
				   is_own);
	} else if (aliases_.add_target(*host, {grant.target, answered_s, until_s}, is_own)) {
		table_.update_membership(*host);
	}
	table_.drop_if_empty(*host);
	return true;
}

GrantIndex::Handover GrantIndex::begin_handover(const Pause &pause)
{
	is_handing_over_ = true;
	Handover all{policy_, {}, table_.use_count, eviction_.evicted_count, FillLevel::after_eviction};
	table_.for_each([&](const Host &host) { all.hosts.push_back(host.clone()); }, pause);
	return all;
}

// These hosts were just answered, so they may use the space that the others have left.
GrantIndex::Handover GrantIndex::end_handover()
{
	is_handing_over_ = false;
	Handover rest{policy_, {}, table_.use_count, eviction_.evicted_count, FillLevel::full};
	for (const auto &[group, name] : std::exchange(changed_, {}))
		if (const Host *host = table_.find(group, name))
			rest.hosts.push_back(host->clone());
	return rest;
}

// Clients keep their grants when their group is renamed, split or merged, as far as the rules of
// their new group allow it.
bool GrantIndex::take_over(const Handover &before, const std::vector<Contact> *contacts)
{
	table_.use_count = before.use_count;
	eviction_.evicted_count = before.evicted_count;
	if (before.hosts.empty())
		return true;
	table_.reserve(before.hosts.size());
	const NameRules &then = before.policy->rules, &now = policy_->rules;
	const auto successors = now.successors(then);
	bool has_all = true;
	for (const bool is_moved : {false, true})
		for (const Host::Pointer &copy : before.hosts) {
			const Host &old = *copy;
			const model::GroupNumber was = old.group;
			const model::GroupNumber same =
				was == NW_NO_GROUP ? was : now.group_named(then.group_name(was));
			if (!is_moved && (same != NW_NO_GROUP || was == NW_NO_GROUP))
				has_all &= carry(old, same, false, contacts);
			if (!is_moved)
				continue;
			std::vector<model::GroupNumber> groups = now.heirs(then, was, old.name());
			if (was != NW_NO_GROUP)
				std::ranges::copy(successors[model::index_of_group(was)],
						  std::back_inserter(groups));
			for (const model::GroupNumber group : groups)
				if (group != same)
					has_all &= (contacts || !table_.is_filled(before.limit)) &&
						   carry(old, group, true, contacts);
		}
	return has_all;
}

bool GrantIndex::carry(const Host &old, model::GroupNumber group, bool is_update,
		       const std::vector<Contact> *contacts)
{
	Host *host = table_.find_or_add(group, old.name());
	if (!host)
		return true;
	const auto is_carried = [&](const HostAddress &entry) {
		return !contacts || expiry_.is_used(*host, entry.address, *contacts);
	};
	if (contacts && std::ranges::none_of(old.addresses(), is_carried)) {
		table_.drop_if_empty(*host);
		return true;
	}
	host->last_use = std::max(host->last_use, old.last_use);
	for (AliasTarget target : old.targets()) {
		target.reported_s = is_update ? Second() : target.reported_s;
		aliases_.add_target(*host, target, false);
	}
	if (!old.targets().empty())
		table_.update_membership(*host);
	bool has_all = true;
	for (HostAddress entry : old.addresses()) {
		entry.reported_s = is_update ? Second() : entry.reported_s;
		has_all &= !is_carried(entry) || table_.merge(*host, entry, false).has_value();
	}
	table_.drop_if_empty(*host);
	return has_all;
}

// Records the rest of the answer for the other origins of each name in its chain.
void GrantIndex::spread(const Grants::Answered &answered, std::int64_t now_s)
{
	Grants::Answered rest = answered;
	if (rest.asked_target.empty())
		rest.asked_target = answered.name;
	for (;;) {
		for (Host *host : aliases_.origins(rest.asked_target, now_s)) {
			// A dns_hostname needs words for each name, so many buckets behind one target would
			// multiply.
			if (rest.aliases.size() != answered.aliases.size() &&
			    !host->membership->pattern_sets.empty())
				continue;
			(void)record(*host, rest, now_s);
		}
		if (rest.aliases.empty())
			return;
		rest.asked_target = rest.aliases.front().target;
		rest.aliases = rest.aliases.subspan(1);
	}
}

std::vector<std::string> GrantIndex::origins_of(std::string_view target, const Address &client,
						std::int64_t now_s) const
{
	std::vector<std::string> names;
	for (const Host *host : aliases_.origins(target, now_s))
		if (policy_->rules.holds(host->group, client) || policy_->rules.is_site_resolver(client))
			names.emplace_back(host->name());
	return names;
}

void GrantIndex::for_each(const std::function<void(Grant)> &visit, const std::optional<Address> &address,
			  std::string_view name, const Pause &pause) const
{
	const auto visit_host = [&](const Host &host) {
		if (!name.empty() && name != host.name())
			return;
		for (const AliasTarget &target : host.targets())
			if (!address)
				visit(table_.grant_of(host, target));
		for (const HostAddress &entry : host.addresses())
			if (!address || *address == entry.address)
				visit(table_.grant_of(host, entry));
	};
	table_.for_each(visit_host, pause);
}

Grants::Counts GrantIndex::counts() const
{
	Grants::Counts counts{.by_group = {}, .evicted = eviction_.evicted_count};
	for (const auto &[group, size] : table_.group_sizes())
		counts.by_group.emplace_back(policy_->rules.group_name(group), size);
	return counts;
}

} // namespace neuwerk::names
