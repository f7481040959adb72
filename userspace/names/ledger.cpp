// Hosts (a name of a group) with an edge for each address. Every edge has its words in the map.
#include "names/ledger.h"

#include "base/text.h"
#include "names/answer.h"
#include "path/grant.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

// The last eighth of the room is for groups that have little: one group cannot take it from all others.
constexpr std::size_t shared_count = Grants::limit_count / 8 * 7,
		      small_group_count = Grants::limit_count / 64;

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

Ledger::Ledger(std::shared_ptr<const Terms> terms, const Grants::Parts &parts)
    : terms_(std::move(terms)), parts_(parts), table_(half_of(parts, *terms_), parts.hash_seed)
{
}

std::string_view Ledger::name_in(const Slot &slot)
{
	return std::string_view(slot.first).substr(0, slot.first.size() - sizeof(model::GroupNumber));
}

Ledger::Slot &Ledger::host_for(const NameVerdict &verdict, std::string_view name)
{
	key_ = name;
	add_numbers(key_, {static_cast<std::uint16_t>(verdict.group >> 16),
			   static_cast<std::uint16_t>(verdict.group)});
	if (asked_)
		asked_->insert(key_);
	const auto [slot, is_new] = hosts_.try_emplace(key_);
	if (is_new)
		slot->second = {verdict.group,
				nw_name_hash(name.data(), name.size(), parts_.hash_seed),
				verdict.sets,
				{}};
	return *slot;
}

void Ledger::drop_if_empty(Slot &slot)
{
	if (slot.second.edges.empty())
		hosts_.erase(hosts_.find(slot.first));
}

Result<> Ledger::bind(const Grants::Answered &answered, std::int64_t now_s)
{
	Slot &slot = host_for(answered.verdict, answered.name);
	for (const Address &address : answered.addresses) {
		const auto edge =
			merge(slot, {.address = address.to_ipv4(),
				     .answered_s = now_s,
				     .ttl_end_s = now_s + answered.ttl_s,
				     .until_s = now_s + std::max(answered.ttl_s, Grants::ttl_floor_s) +
						parts_.idle_s});
		if (!edge) {
			drop_if_empty(slot);
			return tl::unexpected(edge.error());
		}
		tell(slot, **edge, true);
	}
	drop_if_empty(slot);
	return {};
}

// Another clock may have said these times: none is believed beyond what an answer could give.
bool Ledger::adopt(const Grant &grant, std::int64_t now_s)
{
	const model::GroupNumber group = terms_->rules.group_named(grant.group);
	const NameVerdict verdict = terms_->rules.judge(group, grant.name);
	if (group == NW_NO_GROUP || !verdict.is_allowed || is_protected(grant.address.to_ipv4()))
		return false;
	Slot &slot = host_for(verdict, grant.name);
	if (const auto edge =
		    merge(slot, {grant.address.to_ipv4(), grant.is_in_use, std::min(grant.answered_s, now_s),
				 std::min(grant.ttl_end_s, now_s + ttl_limit_s),
				 std::min(grant.until_s, now_s + ttl_limit_s + parts_.idle_s)}))
		tell(slot, **edge, false);
	drop_if_empty(slot);
	return true;
}

Ledger::Handover Ledger::begin_handover()
{
	asked_.emplace();
	return {terms_, {hosts_.begin(), hosts_.end()}, swept_s_};
}

Ledger::Handover Ledger::end_handover()
{
	Handover rest{terms_, {}, swept_s_};
	for (const std::string &key : std::exchange(asked_, {}).value_or(std::unordered_set<std::string>()))
		if (const auto found = hosts_.find(key); found != hosts_.end())
			rest.hosts.push_back(*found);
	return rest;
}

// Clients keep what they were answered when their group is renamed, split or merged: as far as the rules of
// their new group allow it.
void Ledger::take_over(const Handover &before)
{
	swept_s_ = before.swept_s;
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
			if (is_moved && was != NW_NO_GROUP)
				for (const model::GroupNumber group : successors[model::index_of_group(was)])
					if (group != same && size_ < shared_count)
						carry(old, group, true);
		}
}

void Ledger::carry(const Slot &old, model::GroupNumber group, bool is_news)
{
	const NameVerdict verdict = terms_->rules.judge(group, name_in(old));
	if (!verdict.is_allowed)
		return;
	Slot &slot = host_for(verdict, name_in(old));
	for (Edge edge : old.second.edges) {
		edge.told_s = is_news ? 0 : edge.told_s;
		if (const auto merged = is_protected(edge.address) ? full() : merge(slot, edge))
			tell(slot, **merged, false);
	}
	drop_if_empty(slot);
}

Result<Ledger::Edge *> Ledger::merge(Slot &slot, const Edge &edge)
{
	Host &host = slot.second;
	auto known = std::ranges::find(host.edges, edge.address, &Edge::address);
	const bool is_new = known == host.edges.end();
	if (is_new) {
		const bool is_tight =
			size_ >= shared_count || table_.size() >= GrantTable::word_limit_count / 8 * 7;
		if (is_tight && edge.told_s == 0 && group_sizes_[host.group] >= small_group_count)
			return full(); // one that was told is being carried over
		if (const auto room = make_room(slot); !room)
			return tl::unexpected(room.error());
		if (!add_words(host, edge.address))
			return full();
		known = host.edges.insert(host.edges.end(), edge);
		size_++;
		group_sizes_[host.group]++;
	}
	if (is_new || edge.answered_s > known->answered_s) {
		known->answered_s = edge.answered_s;
		if (Names &names = names_[edge.address]; !names.last || edge.answered_s >= names.answered_s)
			names = {&slot, edge.answered_s};
	}
	known->ttl_end_s = std::max(known->ttl_end_s, edge.ttl_end_s);
	known->until_s = std::max(known->until_s, edge.until_s);
	return &*known;
}

// Of a name with too many addresses one gives way whose TTL had ended at a sweep that found it unused.
Result<> Ledger::make_room(Slot &slot)
{
	std::vector<Edge> &edges = slot.second.edges;
	if (edges.size() == Grants::addresses_per_name) {
		const auto oldest = std::ranges::min_element(edges, {}, [](const Edge &each) {
			return std::pair(each.is_in_use, each.ttl_end_s);
		});
		if (oldest->is_in_use || oldest->ttl_end_s >= swept_s_)
			return fail(ErrorKind::resource_exhausted,
				    text("the name has more than ", Grants::addresses_per_name,
					 " addresses at once"));
		remove(slot, static_cast<std::size_t>(oldest - edges.begin()));
	}
	return size_ < Grants::limit_count ? Result<>() : full();
}

bool Ledger::add_words(const Host &host, std::uint32_t address)
{
	for (auto set = host.sets.begin(); set != host.sets.end(); ++set)
		if (!table_.add(nw_grant_word(address, static_cast<std::uint16_t>(host.group), *set),
				host.name_hash)) {
			while (set != host.sets.begin())
				table_.remove(nw_grant_word(address, static_cast<std::uint16_t>(host.group),
							    *--set),
					      host.name_hash);
			return false;
		}
	return true;
}

void Ledger::remove(Slot &slot, std::size_t edge)
{
	Host &host = slot.second;
	const std::uint32_t address = host.edges[edge].address;
	for (const std::uint16_t set : host.sets)
		table_.remove(nw_grant_word(address, static_cast<std::uint16_t>(host.group), set),
			      host.name_hash);
	if (const auto names = names_.find(address); names != names_.end() && names->second.last == &slot)
		names_.erase(names);
	host.edges[edge] = host.edges.back();
	host.edges.pop_back();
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
		ipv4(edge.address),
		edge.answered_s,
		edge.ttl_end_s,
		edge.until_s,
		edge.is_in_use};
}

bool Ledger::is_protected(std::uint32_t address) const
{
	return std::ranges::any_of(terms_->protected_networks,
				   [&](const Network &network) { return network.contains(ipv4(address)); });
}

std::vector<Grant> Ledger::list(const std::optional<Address> &address, std::string_view name) const
{
	std::vector<Grant> found;
	for (const Slot &slot : hosts_)
		if (name.empty() || name == name_in(slot))
			for (const Edge &edge : slot.second.edges)
				if (!address || *address == ipv4(edge.address))
					found.push_back(grant_of(slot, edge));
	return found;
}

std::string Ledger::name_of(const Address &address) const
{
	const auto found = address.is_ipv4() ? names_.find(address.to_ipv4()) : names_.end();
	return found == names_.end() ? std::string() : std::string(name_in(*found->second.last));
}

std::vector<std::pair<std::string, std::size_t>> Ledger::counts() const
{
	std::vector<std::pair<std::string, std::size_t>> found;
	for (const auto &[group, size] : group_sizes_)
		found.emplace_back(terms_->rules.group_name(group), size);
	return found;
}

} // namespace neuwerk::names
