// Hosts (a name of a group) with an edge for each address. Every edge has its words in the map.
#include "names/ledger.h"

#include "base/text.h"
#include "model/abi_address.h"
#include "names/answer.h"
#include "path/grant.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

std::span<__u64> half_of(const Grants::Parts &parts, const Terms &terms)
{
	if (parts.table.empty() || !terms.rules.has_hostname_rules()) // no rule reads the grants
		return {};
	return parts.table.subspan((terms.generation & 1) * std::size_t{NW_GRANT_SLOTS}, NW_GRANT_SLOTS);
}

tl::unexpected<Error> full()
{
	return fail(ErrorKind::resource_exhausted,
		    "the table of grants is full: see `neuwerkctl dns grants`");
}

} // namespace

Ledger::Ledger(std::shared_ptr<const Terms> terms, const Grants::Parts &parts, Refresher &refresher)
    : terms_(std::move(terms)), parts_(parts), refresher_(refresher),
      writer_(half_of(parts, *terms_), parts.hash_seed), names_(0, AddressHash{parts.hash_seed})
{
}

std::size_t Ledger::AddressHash::operator()(const Address &address) const noexcept
{
	const nw_address wide = model::to_abi(address);
	return nw_ipv6_word(&wide, seed);
}

std::string_view Ledger::name_in(const Slot &slot)
{
	return std::string_view(slot.first).substr(0, slot.first.size() - sizeof(model::GroupNumber));
}

const std::string &Ledger::key_of(model::GroupNumber group, std::string_view name)
{
	key_ = name;
	add_numbers(key_, {group >> 16, group});
	return key_;
}

Ledger::Slot *Ledger::host_for(model::GroupNumber group, std::string_view name)
{
	auto slot = hosts_.find(key_of(group, name));
	if (slot == hosts_.end()) {
		auto membership = terms_->rules.membership(group, name);
		if (!membership)
			return nullptr;
		slot = hosts_.emplace(key_,
				      Host{{group, nw_name_hash(name.data(), name.size(), parts_.hash_seed),
					    std::move(*membership)}})
			       .first;
	}
	if (asked_)
		asked_->insert(key_);
	return &*slot;
}

void Ledger::drop_if_empty(Slot &slot)
{
	if (slot.second.edges.empty() && slot.second.targets.empty())
		hosts_.erase(hosts_.find(slot.first));
}

Result<> Ledger::bind(const Grants::Answered &answered, std::int64_t now_s)
{
	const std::vector<model::GroupNumber> &others = answered.verdict.other_groups;
	bool is_new = false;
	for (std::size_t index = 0; index <= others.size(); index++) {
		evict_if_full();
		Slot *slot = host_for(index == 0 ? answered.verdict.group : others[index - 1], answered.name);
		if (!slot)
			continue;
		const auto recorded = record(*slot, answered, now_s);
		const bool has_effect = slot->second.membership != Membership();
		drop_if_empty(*slot);
		if (!recorded && has_effect)
			return tl::unexpected(recorded.error());
		is_new |= recorded.value_or(false);
	}
	if (is_new && !origins_.empty())
		spread(answered, now_s);
	return {};
}

Result<bool> Ledger::record(Slot &slot, const Grants::Answered &answered, std::int64_t now_s)
{
	slot.second.last_use = ++use_count_;
	bool is_new = record_aliases(slot, answered, now_s);
	const std::string_view asked = answered.asked_target.empty() ? answered.name : answered.asked_target;
	Edge edge{.address = {},
		  .owner_hash =
			  owner_hash_of(answered.aliases.empty() ? asked : answered.aliases.back().target),
		  .answered_s = now_s,
		  .ttl_end_s = now_s + answered.ttl_s,
		  .until_s = now_s + std::max(answered.ttl_s, Grants::ttl_floor_s) + parts_.idle_s,
		  .used_s = now_s};
	evict_addresses(slot, answered.addresses);
	for (const Address &address : answered.addresses) {
		edge.address = address;
		auto merged = merge(slot, edge, true);
		if (!merged)
			return merged;
		is_new |= *merged;
	}
	return is_new;
}

// These times may come from another clock, so none may exceed what an answer could give.
bool Ledger::adopt(const Grant &grant, std::int64_t now_s)
{
	evict_if_full();
	const model::GroupNumber group = terms_->rules.group_named(grant.group);
	const bool is_ungrouped =
		terms_->rules.has_packet_order() && grant.group == terms_->rules.group_name(NW_NO_GROUP);
	Slot *slot = group != NW_NO_GROUP || is_ungrouped ? host_for(group, grant.name) : nullptr;
	if (!slot)
		return false;
	slot->second.last_use = ++use_count_;
	const std::int64_t answered_s = std::min(grant.answered_s, now_s);
	const std::int64_t until_s = std::min(grant.until_s, now_s + ttl_limit_s + parts_.idle_s);
	if (grant.target.empty()) {
		evict_addresses(*slot, {&grant.address, 1});
		(void)merge(*slot,
			    {grant.address, grant.is_in_use, 0, answered_s,
			     std::min(grant.ttl_end_s, now_s + ttl_limit_s), until_s,
			     std::max(grant.used_s, answered_s)},
			    false);
	} else if (add_target(*slot, {grant.target, answered_s, until_s}, false)) {
		update_membership(*slot);
	}
	drop_if_empty(*slot);
	return true;
}

Ledger::Handover Ledger::begin_handover()
{
	asked_.emplace();
	return {terms_, {hosts_.begin(), hosts_.end()}, use_count_, evicted_count_};
}

Ledger::Handover Ledger::end_handover()
{
	Handover rest{terms_, {}, use_count_, evicted_count_};
	for (const std::string &key : std::exchange(asked_, {}).value_or(std::unordered_set<std::string>()))
		if (const auto found = hosts_.find(key); found != hosts_.end())
			rest.hosts.push_back(*found);
	return rest;
}

// Clients keep what they were answered when their group is renamed, split or merged: as far as the rules of
// their new group allow it.
void Ledger::take_over(const Handover &before)
{
	use_count_ = before.use_count;
	evicted_count_ = before.evicted_count;
	if (before.hosts.empty())
		return;
	if (hosts_.empty()) {
		hosts_.reserve(before.hosts.size());
		names_.reserve(before.hosts.size());
	}
	const NameRules &then = before.terms->rules, &now = terms_->rules;
	const auto successors = now.successors(then);
	for (const bool is_moved : {false, true})
		for (const Slot &old : before.hosts) {
			const model::GroupNumber was = old.second.group;
			const model::GroupNumber same =
				was == NW_NO_GROUP ? was : now.group_named(then.group_name(was));
			if (!is_moved && (same != NW_NO_GROUP || was == NW_NO_GROUP))
				carry(old, same, false);
			if (!is_moved)
				continue;
			std::vector<model::GroupNumber> groups = now.heirs(then, was, name_in(old));
			if (was != NW_NO_GROUP)
				std::ranges::copy(successors[model::index_of_group(was)],
						  std::back_inserter(groups));
			for (const model::GroupNumber group : groups)
				if (group != same && !is_filled(Level::after_eviction))
					carry(old, group, true);
		}
}

void Ledger::carry(const Slot &old, model::GroupNumber group, bool is_news)
{
	Slot *slot = host_for(group, name_in(old));
	if (!slot)
		return;
	slot->second.last_use = std::max(slot->second.last_use, old.second.last_use);
	for (Target target : old.second.targets) {
		target.told_s = is_news ? 0 : target.told_s;
		add_target(*slot, target, false);
	}
	if (!old.second.targets.empty())
		update_membership(*slot);
	for (Edge edge : old.second.edges) {
		edge.told_s = is_news ? 0 : edge.told_s;
		(void)merge(*slot, edge, false);
	}
	drop_if_empty(*slot);
}

// Returns whether the address is new or has a later TTL. A protected address is ignored.
Result<bool> Ledger::merge(Slot &slot, const Edge &edge, bool is_own)
{
	Host &host = slot.second;
	auto known = std::ranges::find(host.edges, edge.address, &Edge::address);
	const bool is_new = known == host.edges.end();
	if (is_new) {
		if (std::ranges::any_of(terms_->protected_for(name_in(slot)), [&](const Network &network) {
			    return network.contains(edge.address);
		    }))
			return false;
		if (host.edges.size() >= Grants::addresses_per_name)
			return fail(ErrorKind::resource_exhausted,
				    text("the name has more than ", Grants::addresses_per_name,
					 " addresses in use"));
		Names &names = names_[edge.address];
		if (is_filled(Level::full) || !writer_.add(host, edge.address, names.count + 1)) {
			if (names.count == 0)
				names_.erase(edge.address);
			return full();
		}
		names.count++;
		known = host.edges.insert(host.edges.end(), edge);
		size_++;
		group_sizes_[host.group]++;
	}
	if (is_new || edge.answered_s > known->answered_s) {
		known->answered_s = edge.answered_s;
		if (Names &names = names_[edge.address]; !names.last || edge.answered_s >= names.answered_s)
			names = {&slot, edge.answered_s, names.count};
	}
	const bool is_later = edge.ttl_end_s > known->ttl_end_s;
	known->owner_hash = edge.owner_hash != 0 ? edge.owner_hash : known->owner_hash;
	known->ttl_end_s = std::max(known->ttl_end_s, edge.ttl_end_s);
	known->until_s = std::max(known->until_s, edge.until_s);
	known->used_s = std::max(known->used_s, edge.used_s);
	tell(slot, *known, is_own);
	return is_new || is_later;
}

void Ledger::remove(Slot &slot, std::size_t edge)
{
	Host &host = slot.second;
	const auto names = names_.find(host.edges[edge].address);
	writer_.remove(host, names->first, --names->second.count);
	if (names->second.count == 0)
		names_.erase(names);
	else if (names->second.last == &slot)
		names->second.last = nullptr;
	host.edges.erase(host.edges.begin() + static_cast<std::ptrdiff_t>(edge));
	size_--;
	group_sizes_[host.group]--;
}

// What was told last outlasts every TTL that was answered since.
void Ledger::tell(const Slot &slot, Edge &edge, bool is_own)
{
	if ((edge.told_s != 0 && edge.until_s <= edge.told_s + parts_.idle_s / 4) ||
	    news_.size() >= Grants::limit_count)
		return;
	edge.told_s = edge.until_s;
	news_.push_back(grant_of(slot, edge));
	news_.back().is_own = is_own;
}

Grant Ledger::grant_of(const Slot &slot, const Edge &edge) const
{
	return {std::string(terms_->rules.group_name(slot.second.group)),
		std::string(name_in(slot)),
		edge.address,
		edge.answered_s,
		edge.ttl_end_s,
		edge.until_s,
		edge.is_in_use,
		false,
		{},
		slot.second.membership.opens,
		edge.used_s};
}

std::vector<Grant> Ledger::list(const std::optional<Address> &address, std::string_view name) const
{
	std::vector<Grant> found;
	for (const Slot &slot : hosts_)
		if (name.empty() || name == name_in(slot)) {
			for (const Target &target : slot.second.targets)
				if (!address)
					found.push_back(grant_of(slot, target));
			for (const Edge &edge : slot.second.edges)
				if (!address || *address == edge.address)
					found.push_back(grant_of(slot, edge));
		}
	return found;
}

std::string Ledger::name_of(const Address &address) const
{
	const auto found = names_.find(address);
	return found == names_.end() || !found->second.last ? std::string()
							    : std::string(name_in(*found->second.last));
}

std::vector<std::pair<std::string, std::size_t>> Ledger::counts() const
{
	std::vector<std::pair<std::string, std::size_t>> found;
	for (const auto &[group, size] : group_sizes_)
		found.emplace_back(terms_->rules.group_name(group), size);
	return found;
}

} // namespace neuwerk::names
