// Expires and evicts grants. A grant stays while a flow of its group uses the address.
#include "names/ledger.h"

#include "names/refresher.h"

#include <algorithm>
#include <map>

namespace neuwerk::names {

// An address that is always in use would keep every name that it ever had: flows hold the latest ones only.
void Ledger::hold(const std::vector<Contact> &contacts, std::int64_t now_s)
{
	std::map<std::pair<Address, model::GroupNumber>, bool> uses; // by address and group
	std::vector<std::pair<Slot *, Edge *>> held;
	for (Slot &slot : hosts_)
		for (Edge &edge : slot.second.edges) {
			const auto flows =
				std::ranges::equal_range(contacts, edge.address, {}, &Contact::remote);
			edge.is_in_use = false;
			if (flows.empty() ||
			    (!slot.second.membership.opens && !slot.second.membership.denials.empty()))
				continue;
			const auto [use, is_new] = uses.try_emplace({edge.address, slot.second.group});
			if (is_new)
				use->second = std::ranges::any_of(flows, [&](const Contact &flow) {
					return terms_->rules.holds(slot.second.group, flow.inside);
				});
			if (use->second)
				held.emplace_back(&slot, &edge);
		}
	const auto kind_of = [](const std::pair<Slot *, Edge *> &each) {
		return std::tie(each.second->address, each.first->second.group,
				each.first->second.membership.sets);
	};
	std::ranges::sort(held, [&](const auto &a, const auto &b) {
		return kind_of(a) != kind_of(b) ? kind_of(a) < kind_of(b)
						: a.second->answered_s > b.second->answered_s;
	});
	for (std::size_t at = 0, rank = 0; at < held.size(); at++) {
		rank = at > 0 && kind_of(held[at]) == kind_of(held[at - 1]) ? rank + 1 : 0;
		if (rank >= Grants::held_names_per_address)
			continue;
		Edge &edge = *held[at].second;
		edge.is_in_use = true;
		edge.used_s = now_s;
		held[at].first->second.last_use = use_count_;
		edge.until_s = std::max(edge.until_s, now_s + parts_.idle_s);
		tell(*held[at].first, edge, true);
	}
}

void Ledger::expire(Slot &slot, std::size_t edge)
{
	if (slot.second.membership.opens)
		refresher_.on_expired(grant_of(slot, slot.second.edges[edge]));
	remove(slot, edge);
}

void Ledger::sweep(const std::vector<Contact> &contacts, std::int64_t now_s)
{
	hold(contacts, now_s);
	// The refresh must be answered before the next sweep.
	const std::int64_t refresh_end_s = now_s + 2 * std::int64_t{parts_.sweep_period_s};
	for (auto slot = hosts_.begin(); slot != hosts_.end();) {
		const Host &host = slot->second;
		for (std::size_t at = host.edges.size(); at-- > 0;) {
			const Edge &edge = host.edges[at];
			if (edge.until_s < now_s && edge.ttl_end_s < now_s) {
				expire(*slot, at);
				continue;
			}
			if (edge.until_s < refresh_end_s && host.membership.opens)
				refresher_.on_expiring(grant_of(*slot, edge), now_s);
			if (Names &names = names_.at(edge.address);
			    !names.last) // Its latest name has expired.
				names = {&*slot, edge.answered_s, names.count};
		}
		// An expired alias still matters to deny rules while its addresses are granted.
		const std::int64_t oldest_s =
			host.edges.empty() ? now_s
					   : std::ranges::min(host.edges, {}, &Edge::answered_s).answered_s;
		for (std::size_t at = host.targets.size(); at-- > 0;)
			if (host.targets[at].until_s < oldest_s) {
				remove_target(*slot, at);
				update_membership(*slot);
			}
		slot = host.edges.empty() && host.targets.empty() ? hosts_.erase(slot) : std::next(slot);
	}
	is_all_in_use_ = false;
}

bool Ledger::is_filled(Level level) const
{
	const auto sixteenths = static_cast<std::size_t>(level);
	return size_ + target_count_ >= Grants::limit_count / 16 * sixteenths ||
	       writer_.word_count() >= GrantTable::word_limit_count / 16 * sixteenths;
}

// Evicts a sixteenth at once, because that sorts all hosts. Names without an effect go first and those of
// small groups last, so that one group cannot displace the others.
void Ledger::evict_if_full()
{
	constexpr std::size_t small_group_count = Grants::limit_count / 64;
	if (is_all_in_use_ || !is_filled(Level::before_eviction))
		return;
	std::vector<std::tuple<bool, bool, std::uint64_t, Slot *>> order;
	order.reserve(hosts_.size());
	for (Slot &slot : hosts_)
		order.emplace_back(slot.second.membership != Membership(),
				   group_sizes_[slot.second.group] < small_group_count, slot.second.last_use,
				   &slot);
	std::ranges::sort(order);
	for (auto next = order.begin(); next != order.end() && is_filled(Level::after_eviction); ++next) {
		Slot &slot = *std::get<Slot *>(*next);
		for (std::size_t at = slot.second.edges.size(); at-- > 0;)
			if (!slot.second.edges[at].is_in_use || !std::get<0>(*next)) {
				expire(slot, at);
				evicted_count_++;
			}
		while (slot.second.edges.empty() && !slot.second.targets.empty())
			remove_target(slot, 0);
		drop_if_empty(slot);
	}
	is_all_in_use_ = is_filled(Level::after_eviction);
}

// Makes space for an answer among the addresses of one name. If all are in use, one of them is evicted too.
// Its flows continue until the next policy change.
void Ledger::evict_addresses(Slot &slot, std::span<const Address> coming)
{
	const std::vector<Edge> &edges = slot.second.edges;
	if (edges.size() + coming.size() <= Grants::addresses_per_name)
		return;
	std::vector<Address> sorted(coming.begin(), coming.end());
	std::ranges::sort(sorted);
	const auto is_coming = [&](const Edge &edge) {
		return std::ranges::binary_search(sorted, edge.address);
	};
	const auto rank = [&](const Edge &edge) {
		return std::tuple(is_coming(edge), edge.is_in_use, edge.used_s);
	};
	const std::size_t new_count =
		coming.size() - static_cast<std::size_t>(std::ranges::count_if(edges, is_coming));
	while (edges.size() + new_count > Grants::addresses_per_name) {
		const auto oldest = std::ranges::min_element(edges, {}, rank);
		if (oldest == edges.end() || is_coming(*oldest))
			return;
		expire(slot, static_cast<std::size_t>(oldest - edges.begin()));
		evicted_count_++;
	}
}

} // namespace neuwerk::names
