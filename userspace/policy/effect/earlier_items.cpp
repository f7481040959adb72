// States when an earlier item that matches the same packets or names hides a later one.
#include "policy/effect/earlier_items.h"

#include "policy/model/rule_traits.h"

namespace neuwerk::policy::effect {

namespace {

const model::Tls *tls_of(const Item &item)
{
	return item.rule && item.rule->match.tls ? &*item.rule->match.tls : nullptr;
}

bool is_audited_rule(const Item &item)
{
	return item.rule && item.mode == model::Mode::audit;
}

// Such a rule also matches its names at an address without a grant, and as the target of an alias.
bool denies_names(const Item &item)
{
	return item.action == model::Action::deny ||
	       (tls_of(item) && restricts_requests(*tls_of(item), item.action));
}

// What a TLS rule matches depends on its action and its mode.
bool has_same_tls(const Item &earlier, const Item &item, Proof proof)
{
	if (!tls_of(item) || *tls_of(earlier) != *tls_of(item))
		return false;
	return (earlier.action == item.action && earlier.mode == item.mode) ||
	       (proof == Proof::usual && tls_of(item)->mode == model::TlsMode::metadata);
}

// Rules in audit mode are evaluated once more, without the others, to report what they would deny.
bool hides_from_audit(const Item &earlier, const Region &cover, const Item &item, const Region &region)
{
	if (!is_audited_rule(item))
		return true;
	if (region.stage == Stage::query && region.is_named)
		return cover.is_named ? is_audited_rule(earlier) : earlier.group == item.group;
	if (region.stage > Stage::internal || region.is_named ||
	    (tls_of(item) && !item.rule->match.dns_hostname))
		return true;
	return is_audited_rule(earlier) && !cover.is_named && !tls_of(earlier);
}

} // namespace

void EarlierItems::add(Item item, const Regions &regions)
{
	item.rank = items_.size();
	item.follows_named_allow = has_named_allow_;
	has_named_allow_ |= item.rule && item.action == model::Action::allow &&
			    (has_names(item.rule->match) || has_destination_sets(item.rule->match));
	if (regions.empty())
		return;
	const Item &kept = items_.emplace_back(item);
	for (const Region &region : regions) {
		(region.is_named ? named_ : unnamed_)[static_cast<std::size_t>(region.stage)].add(
			region.box, static_cast<std::uint32_t>(covers_.size()));
		covers_.push_back({&kept, region});
	}
}

bool EarlierItems::has_same_grants(const Cover &cover, const Item &item, const Region &region, Proof proof)
{
	const Item &earlier = *cover.item;
	if (region.stage == Stage::outbound) {
		// A grant applies to all clients of a group, whichever of them has asked.
		if (earlier.group != item.group &&
		    !(effort_.spend(region.box[by_source]->size()) &&
		      contains_all(*cover.region.box[by_source], *region.box[by_source])))
			return false;
		if (item.group->takes_any_resolver && !earlier.group->takes_any_resolver)
			return false;
	}
	if (proof == Proof::usual)
		return true;
	if (earlier.mode != item.mode || earlier.rule->allows != item.rule->allows ||
	    (denies_names(item) && !denies_names(earlier)))
		return false;
	// An audited HTTP rule has its guards only in some groups.
	if (is_audited_rule(item) && tls_of(item) && earlier.group != item.group)
		return false;
	// any_resolver looks up only exact names. A wildcard that covers an allowed alias does not deny its
	// target.
	const bool needs_same_entries =
		item.group->takes_any_resolver || (denies_names(item) && earlier.follows_named_allow);
	return !needs_same_entries || (!cover.region.has_wildcards && !region.has_wildcards) ||
	       (earlier.rule->match.hosts == item.rule->match.hosts && !item.rule->match.hosts.empty());
}

bool EarlierItems::cancels(const Cover &cover, const Item &item, const Region &region, Proof proof)
{
	const Item &earlier = *cover.item;
	// A rule keeps making its clients "allow by name" after it has expired.
	if (earlier.expires_s < (region.stage == Stage::listing ? model::never_s : item.expires_s))
		return false;
	if (region.stage == Stage::outbound && tls_of(earlier) && !has_same_tls(earlier, item, proof))
		return false;
	return hides_from_audit(earlier, cover.region, item, region) &&
	       (!cover.region.is_named || has_same_grants(cover, item, region, proof));
}

Values EarlierItems::sources_in(const Values &sources, std::size_t family, Proof proof)
{
	if (std::exchange(last_sources_, sources) != sources)
		last_families_ = {values_from(intersection(*sources, all_ipv4)),
				  values_from(intersection(*sources, all_ipv6)),
				  values_from(intersection(*sources, {all_ipv6.front()}))};
	return last_families_[family == 1 && proof == Proof::usual ? 2 : family];
}

std::optional<std::vector<const Item *>> EarlierItems::cancelling(const Item &item, const Region &region,
								  Proof proof)
{
	const auto stage = static_cast<std::size_t>(region.stage);
	std::vector<const BoxIndex *> indexes{&unnamed_[stage]};
	if (region.is_named)
		indexes.push_back(&named_[stage]);
	if (region.stage > Stage::query)
		indexes.push_back(&unnamed_[static_cast<std::size_t>(Stage::query)]);
	const auto accepts = [&](std::uint32_t id) { return cancels(covers_[id], item, region, proof); };
	std::vector<std::uint32_t> all;
	for (std::size_t family = 0; family < 2; family++) { // No packet has addresses of both.
		Box box = region.box;
		box[by_source] = sources_in(box[by_source], family, proof);
		if (box[by_source]->empty())
			continue;
		box[by_destination] =
			values_from(intersection(*box[by_destination], family ? all_ipv6 : all_ipv4));
		if (box[by_destination]->empty())
			continue;
		const auto ids = covering(box, indexes, accepts, effort_);
		if (!ids)
			return std::nullopt;
		all.insert(all.end(), ids->begin(), ids->end());
	}
	std::ranges::sort(all);
	std::vector<const Item *> items;
	for (const std::uint32_t id : all)
		if (items.empty() || items.back() != covers_[id].item)
			items.push_back(covers_[id].item);
	return items;
}

} // namespace neuwerk::policy::effect
