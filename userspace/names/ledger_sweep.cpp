// How grants end: not while a flow of their group uses the address, and never within their TTL.
#include "names/ledger.h"

#include <algorithm>
#include <map>

namespace neuwerk::names {

// An address that is always in use would keep every name that it ever had: flows hold the latest ones only.
void Ledger::hold(const std::vector<Contact> &contacts, std::int64_t now_s)
{
	std::map<std::pair<std::uint32_t, model::GroupNumber>, bool> uses; // by address and group
	std::vector<std::pair<Slot *, Edge *>> held;
	for (Slot &slot : hosts_)
		for (Edge &edge : slot.second.edges) {
			const auto flows =
				std::ranges::equal_range(contacts, ipv4(edge.address), {}, &Contact::remote);
			edge.is_in_use = false;
			if (flows.empty())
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
		return std::tie(each.second->address, each.first->second.group, each.first->second.sets);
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
		edge.until_s = std::max(edge.until_s, now_s + parts_.idle_s);
		tell(*held[at].first, edge, true);
	}
}

// Where room is short, nothing outlives its TTL for being idle.
void Ledger::sweep(const std::vector<Contact> &contacts, std::int64_t now_s)
{
	hold(contacts, now_s);
	const bool is_crowded =
		size_ > Grants::limit_count / 4 * 3 || table_.size() > GrantTable::word_limit_count / 4 * 3;
	const std::int64_t end_s = is_crowded ? now_s + parts_.idle_s : now_s;
	for (auto slot = hosts_.begin(); slot != hosts_.end();) {
		const std::vector<Edge> &edges = slot->second.edges;
		for (std::size_t at = edges.size(); at-- > 0;)
			if (const Edge &edge = edges[at]; edge.until_s < end_s && edge.ttl_end_s < now_s)
				remove(*slot, at);
			else // the name that the address had last may have gone
				names_.try_emplace(edge.address, Names{&*slot, edge.answered_s});
		slot = edges.empty() ? hosts_.erase(slot) : std::next(slot);
	}
	swept_s_ = now_s;
}

} // namespace neuwerk::names
