// Tracks the alias targets of each host.
//
// A caching resolver stores an alias and the addresses of its target separately. It may combine the alias of
// one name with addresses that it got through another, so those addresses must count for both names.
#include "names/ledger.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

constexpr std::size_t targets_per_name = 32, origins_per_target = 256;

// Two such hosts write the same words for an address.
bool have_same_effect(const GrantWriter::Name &a, const GrantWriter::Name &b)
{
	return a.group == b.group && a.membership == b.membership && a.membership.pattern_sets.empty();
}

} // namespace

std::uint32_t Ledger::owner_hash_of(std::string_view name)
{
	return static_cast<std::uint32_t>(std::hash<std::string_view>()(name)) | 1;
}

Grant Ledger::grant_of(const Slot &slot, const Target &target) const
{
	Grant grant = grant_of(
		slot, Edge{.address = {}, .answered_s = target.answered_s, .until_s = target.until_s});
	grant.target = target.name;
	grant.opens = false;
	return grant;
}

void Ledger::index_origin(Slot &slot, const std::string &target)
{
	std::vector<Slot *> &slots = origins_[target];
	std::erase(slots, &slot);
	if (slots.size() >= origins_per_target) {
		const auto twin = std::ranges::find_if(
			slots, [&](const Slot *each) { return have_same_effect(each->second, slot.second); });
		slots.erase(twin == slots.end() ? slots.begin() : twin);
	}
	slots.push_back(&slot);
}

bool Ledger::add_target(Slot &slot, const Target &target, bool is_own)
{
	std::vector<Target> &targets = slot.second.targets;
	auto known = std::ranges::find(targets, target.name, &Target::name);
	const bool is_new = known == targets.end() || known->until_s < target.answered_s;
	if (known == targets.end()) {
		if (is_filled(Level::full))
			return false;
		if (targets.size() >= targets_per_name)
			remove_target(slot,
				      static_cast<std::size_t>(
					      std::ranges::min_element(targets, {}, &Target::answered_s) -
					      targets.begin()));
		known = targets.insert(targets.end(), target);
		target_count_++;
	}
	if (is_new || target.until_s > known->until_s)
		index_origin(slot, target.name);
	known->answered_s = std::max(known->answered_s, target.answered_s);
	known->until_s = std::max(known->until_s, target.until_s);
	if ((known->told_s == 0 || known->until_s > known->told_s + Grants::alias_grace_s / 2) &&
	    news_.size() < Grants::limit_count) {
		known->told_s = known->until_s;
		news_.emplace_back(grant_of(slot, *known)).is_own = is_own;
	}
	return is_new;
}

void Ledger::remove_target(Slot &slot, std::size_t target)
{
	std::vector<Target> &targets = slot.second.targets;
	if (const auto slots = origins_.find(targets[target].name); slots != origins_.end()) {
		std::erase(slots->second, &slot);
		if (slots->second.empty())
			origins_.erase(slots);
	}
	targets.erase(targets.begin() + static_cast<std::ptrdiff_t>(target));
	target_count_--;
	if (targets.empty())
		writer_.deny_server_name(slot.second.hash, {}, slot.second.alias_words);
}

// The new words come before the old ones go, so that no packet meets a gap.
void Ledger::update_membership(Slot &slot)
{
	Host &host = slot.second;
	std::vector<std::string_view> targets;
	targets.reserve(host.targets.size());
	for (const Target &target : host.targets)
		targets.push_back(target.name);
	GrantWriter::Name next{
		host.group, host.hash,
		terms_->rules.membership(host.group, name_in(slot), targets).value_or(Membership())};
	if (!targets.empty())
		writer_.deny_server_name(host.hash, next.membership.denials, host.alias_words);
	if (next.membership == host.membership)
		return;
	for (std::size_t at = host.edges.size(); at-- > 0;) {
		const Address &address = host.edges[at].address;
		if (const std::uint32_t count = names_.at(address).count;
		    writer_.add(next, address, count + 1))
			writer_.remove(host, address, count);
		else
			remove(slot, at);
	}
	host.membership = std::move(next.membership);
}

bool Ledger::record_aliases(Slot &slot, const Grants::Answered &answered, std::int64_t now_s)
{
	Host &host = slot.second;
	bool is_changed = false;
	// A former target must not keep denying a name that has moved away from it.
	for (std::size_t at = answered.asked_target.empty() ? host.targets.size() : 0; at-- > 0;)
		if (!answered.addresses.empty() &&
		    std::ranges::count(answered.aliases, host.targets[at].name, &Alias::target) == 0 &&
		    is_denied_target(slot, host.targets[at].name)) {
			remove_target(slot, at);
			while (!host.edges.empty()) // They may be the target's.
				remove(slot, host.edges.size() - 1);
			is_changed = true;
		}
	for (const Alias &alias : answered.aliases)
		is_changed |= add_target(
			slot,
			{alias.target, now_s, now_s + alias.ttl_s - answered.age_s + Grants::alias_grace_s},
			true);
	if (is_changed)
		update_membership(slot);
	if (is_changed && !answered.aliases.empty() && host.membership.opens)
		inherit(slot, answered.aliases.back().target, now_s);
	return is_changed;
}

bool Ledger::is_denied_target(const Slot &slot, std::string_view target) const
{
	const NameRules &rules = terms_->rules;
	return rules.membership(slot.second.group, name_in(slot), {&target, 1}) !=
	       rules.membership(slot.second.group, name_in(slot));
}

// The latest come first. Of several hosts with the same effect, one suffices.
std::vector<Ledger::Slot *> Ledger::origins(std::string_view target, std::int64_t now_s) const
{
	std::vector<Slot *> found;
	const auto slots = origins_.find(std::string(target));
	if (slots == origins_.end())
		return found;
	for (auto slot = slots->second.rbegin(); slot != slots->second.rend(); ++slot) {
		const Host &host = (*slot)->second;
		if (host.membership.opens &&
		    std::ranges::find(host.targets, target, &Target::name)->until_s >= now_s &&
		    (!host.membership.pattern_sets.empty() ||
		     std::ranges::none_of(
			     found, [&](const Slot *each) { return have_same_effect(each->second, host); })))
			found.push_back(*slot);
	}
	return found;
}

std::vector<std::string> Ledger::origins_of(std::string_view target, const Address &client,
					    std::int64_t now_s) const
{
	std::vector<std::string> names;
	for (const Slot *slot : origins(target, now_s))
		if (terms_->rules.holds(slot->second.group, client) || terms_->rules.is_site_resolver(client))
			names.emplace_back(name_in(*slot));
	return names;
}

// Gives a new alias the addresses that a resolver may have cached for its target.
void Ledger::inherit(Slot &slot, const std::string &target, std::int64_t now_s)
{
	const auto indexed = origins_.find(target);
	std::vector<Slot *> others = indexed == origins_.end() ? std::vector<Slot *>() : indexed->second;
	if (const auto direct = hosts_.find(key_of(slot.second.group, target)); direct != hosts_.end())
		others.push_back(&*direct);
	const std::uint32_t owner_hash = owner_hash_of(target);
	for (const Slot *other : others)
		if (other != &slot && !have_same_effect(other->second, slot.second))
			for (Edge edge : other->second.edges)
				if (edge.owner_hash == owner_hash && edge.ttl_end_s >= now_s) {
					edge.told_s = 0;
					edge.is_in_use = false;
					(void)merge(slot, edge, true);
				}
}

// Records the rest of the answer for the other origins of each name in its chain.
void Ledger::spread(const Grants::Answered &answered, std::int64_t now_s)
{
	Grants::Answered rest = answered;
	if (rest.asked_target.empty())
		rest.asked_target = answered.name;
	for (;;) {
		for (Slot *slot : origins(rest.asked_target, now_s)) {
			// A dns_hostname needs words for each name, so many buckets behind one target would
			// multiply.
			if (rest.aliases.size() != answered.aliases.size() &&
			    !slot->second.membership.pattern_sets.empty())
				continue;
			if (asked_)
				asked_->insert(slot->first);
			(void)record(*slot, rest, now_s);
		}
		if (rest.aliases.empty())
			return;
		rest.asked_target = rest.aliases.front().target;
		rest.aliases = rest.aliases.subspan(1);
	}
}

} // namespace neuwerk::names
