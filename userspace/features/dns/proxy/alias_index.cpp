// Shares the addresses of an alias target between the hosts that point to it.
//
// A caching resolver stores an alias and the addresses of its target separately. It may combine the alias of
// one name with addresses that it got through another, so those addresses must count for both names.
#include "features/dns/proxy/alias_index.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

constexpr std::size_t targets_per_name = 32, origins_per_target = 256;

// Two such hosts write the same words for an address.
bool have_same_effect(const Host &a, const Host &b)
{
	return a.group == b.group && a.membership == b.membership && a.membership->pattern_sets.empty();
}

} // namespace

void AliasIndex::index_origin(Host &host, const std::string &target)
{
	std::vector<Host *> &hosts = origins_[target];
	std::erase(hosts, &host);
	if (hosts.size() >= origins_per_target) {
		const auto twin = std::ranges::find_if(
			hosts, [&](const Host *each) { return have_same_effect(*each, host); });
		hosts.erase(twin == hosts.end() ? hosts.begin() : twin);
	}
	hosts.push_back(&host);
}

bool AliasIndex::add_target(Host &host, const AliasTarget &target, bool is_own)
{
	std::vector<AliasTarget> &targets = host.mutable_aliases().targets;
	auto known = std::ranges::find(targets, target.name, &AliasTarget::name);
	const bool is_new = known == targets.end() || known->until_s < target.answered_s;
	if (known == targets.end()) {
		if (table_.is_filled(FillLevel::full))
			return false;
		if (targets.size() >= targets_per_name)
			remove_target(host, static_cast<std::size_t>(
						    std::ranges::min_element(targets, {},
									     &AliasTarget::answered_s) -
						    targets.begin()));
		known = targets.insert(targets.end(), target);
		table_.target_count++;
	}
	if (is_new || target.until_s > known->until_s)
		index_origin(host, target.name);
	known->answered_s = std::max(known->answered_s, target.answered_s);
	known->until_s = std::max(known->until_s, target.until_s);
	table_.report(host, *known, is_own);
	return is_new;
}

void AliasIndex::remove_target(Host &host, std::size_t index)
{
	std::vector<AliasTarget> &targets = host.mutable_aliases().targets;
	if (const auto hosts = origins_.find(targets[index].name); hosts != origins_.end()) {
		std::erase(hosts->second, &host);
		if (hosts->second.empty())
			origins_.erase(hosts);
	}
	targets.erase(targets.begin() + static_cast<std::ptrdiff_t>(index));
	table_.target_count--;
	table_.removal_count++;
	if (targets.empty())
		table_.clear_alias_denials(host);
}

bool AliasIndex::record(Host &host, const Grants::Answered &answered, std::int64_t now_s)
{
	bool is_changed = false;
	// A former target must not keep denying a name that has moved away from it.
	for (std::size_t at = answered.asked_target.empty() ? host.targets().size() : 0; at-- > 0;)
		if (!answered.addresses.empty() &&
		    std::ranges::count(answered.aliases, host.targets()[at].name, &Alias::target) == 0 &&
		    is_denied_target(host, host.targets()[at].name)) {
			remove_target(host, at);
			while (!host.addresses().empty()) // They may be the target's.
				table_.remove(host, host.addresses().size() - 1);
			is_changed = true;
		}
	for (const Alias &alias : answered.aliases)
		is_changed |= add_target(
			host,
			{alias.target, now_s, now_s + alias.ttl_s - answered.age_s + Grants::alias_grace_s},
			true);
	if (is_changed)
		table_.update_membership(host);
	if (is_changed && !answered.aliases.empty() && host.membership->opens)
		inherit(host, answered.aliases.back().target, now_s);
	return is_changed;
}

bool AliasIndex::is_denied_target(const Host &host, std::string_view target) const
{
	return rules_.membership(host.group, host.name(), {&target, 1}) !=
	       rules_.membership(host.group, host.name());
}

std::vector<Host *> AliasIndex::origins(std::string_view target, std::int64_t now_s) const
{
	std::vector<Host *> found;
	const auto hosts = origins_.find(std::string(target));
	if (hosts == origins_.end())
		return found;
	for (auto next = hosts->second.rbegin(); next != hosts->second.rend(); ++next) {
		const Host &host = **next;
		if (host.membership->opens &&
		    std::ranges::find(host.targets(), target, &AliasTarget::name)->until_s >= now_s &&
		    (!host.membership->pattern_sets.empty() ||
		     std::ranges::none_of(found,
					  [&](const Host *each) { return have_same_effect(*each, host); })))
			found.push_back(*next);
	}
	return found;
}

// Gives a new alias the addresses that a resolver may have cached for its target.
void AliasIndex::inherit(Host &host, const std::string &target, std::int64_t now_s)
{
	const auto indexed = origins_.find(target);
	std::vector<Host *> others = indexed == origins_.end() ? std::vector<Host *>() : indexed->second;
	if (Host *direct = table_.find(host.group, target))
		others.push_back(direct);
	const std::uint32_t owner_hash = owner_hash_of(target);
	for (const Host *other : others)
		if (other != &host && !have_same_effect(*other, host))
			for (HostAddress entry : other->addresses())
				if (entry.owner_hash == owner_hash && entry.ttl_end_s >= now_s) {
					entry.reported_s = 0;
					entry.is_in_use = false;
					(void)table_.merge(host, entry, true);
				}
}

} // namespace neuwerk::names
