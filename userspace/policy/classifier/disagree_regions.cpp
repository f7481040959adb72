// Finds packets that two large policies treat differently, where their diagrams would be too large.
//
// Entries that both lists have in the same order treat a packet alike, so only the packets of the others can
// differ. For each of those, both lists are cut down to its packets and compiled into diagrams.
#include "policy/classifier/compile.h"

#include "abi/forest.h"
#include "abi/verdict.h"

#include <map>
#include <set>

namespace neuwerk::policy {

namespace {

constexpr std::uint64_t units_per_entry = 2;
constexpr std::uint64_t units_per_set = 8;
constexpr std::uint64_t attempt_units = Work::whole_limit / 4;
constexpr Budget any_size{.nodes = 1u << 20, .decisions = 1u << 22};

using Region = std::array<Intervals, NW_FIELD_COUNT>;
// The values of each field, the entry's outcome, its grant set and its address set.
using Fate = std::array<std::uint32_t, NW_FIELD_COUNT + 3>;

constexpr std::uint32_t no_outcome = UINT32_MAX; // of an entry that only reports

// Sets are numbered alike for both policies.
std::vector<Fate> fates_of(const Entries &all, const Outcome &outcome,
			   std::map<Intervals, std::uint32_t> &numbers)
{
	std::array<std::vector<std::uint32_t>, NW_FIELD_COUNT> common;
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
		for (const Intervals &set : all.sets[field])
			common[field].push_back(numbers.try_emplace(set, numbers.size()).first->second);
	std::vector<Fate> fates;
	for (const auto &[set, decision, in_audit_pass, audit_denies, group, is_audited, address_set,
			  has_empty_tls] : all.entries)
		fates.push_back({common[0][set[0]], common[1][set[1]], common[2][set[2]], common[3][set[3]],
				 nw_only_reports(&decision) ? no_outcome : outcome_of(outcome, decision),
				 decision.grant_set, address_set});
	return fates;
}

// Pairs equal fates in their order, and keeps the longest run of pairs that ascends in both lists.
std::array<std::vector<bool>, 2> shared_of(const std::vector<Fate> &from, const std::vector<Fate> &to)
{
	std::multimap<Fate, std::size_t> unpaired;
	for (std::size_t i = 0; i < from.size(); i++)
		unpaired.emplace(from[i], i);
	std::vector<std::size_t> partner(to.size()), before(to.size()),
		ends; // of the best run of each length
	for (std::size_t i = 0; i < to.size(); i++) {
		const auto found = unpaired.lower_bound(to[i]);
		if (found == unpaired.end() || found->first != to[i])
			continue;
		partner[i] = unpaired.extract(found).mapped();
		const auto at = std::ranges::lower_bound(ends, partner[i], {},
							 [&](std::size_t end) { return partner[end]; });
		before[i] = at == ends.begin() ? to.size() : at[-1];
		if (at == ends.end())
			ends.push_back(i);
		else
			*at = i;
	}
	std::array shared{std::vector<bool>(from.size()), std::vector<bool>(to.size())};
	for (std::size_t i = ends.empty() ? to.size() : ends.back(); i != to.size(); i = before[i])
		shared[0][partner[i]] = shared[1][i] = true;
	return shared;
}

double volume_of(const Region &region)
{
	double volume = 1;
	for (const Intervals &set : region) {
		double count = 0;
		for (const Interval &interval : set)
			count += 1.0 + (interval.last - interval.first);
		volume *= count;
	}
	return volume;
}

Region region_of(const Entries &all, const Entry &entry)
{
	Region region;
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
		region[field] = all.sets[field][entry.set[field]];
	return region;
}

// The narrowest first: they are the cheapest.
std::vector<Region> changed_regions(const Entries &from, const Entries &to, const Outcomes &outcomes)
{
	std::map<Intervals, std::uint32_t> numbers;
	const std::array fates{fates_of(from, outcomes.from, numbers), fates_of(to, outcomes.to, numbers)};
	const auto shared = shared_of(fates[0], fates[1]);
	std::set<std::array<std::uint32_t, NW_FIELD_COUNT>> seen;
	std::vector<Region> regions;
	for (std::size_t side = 0; side < fates.size(); side++)
		for (std::size_t i = 0; i < fates[side].size(); i++) {
			const Fate &fate = fates[side][i];
			const Entries &all = side == 0 ? from : to;
			if (!shared[side][i] && seen.insert({fate[0], fate[1], fate[2], fate[3]}).second)
				regions.push_back(region_of(all, all.entries[i]));
		}
	std::ranges::stable_sort(regions, {}, volume_of);
	return regions;
}

// Decides as `all` inside the region, and drops what is outside.
Entries within(const Entries &all, const Region &region, Work &work)
{
	constexpr std::uint32_t unknown = ~0u, apart = ~1u;
	Entries part{.entries = {}, .sets = {}, .has_audit_rules = all.has_audit_rules};
	std::array<std::vector<std::uint32_t>, NW_FIELD_COUNT> cut; // the index of each clipped set
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++) {
		cut[field].assign(all.sets[field].size(), unknown);
		part.sets[field] = {all.sets[field][full_set], complement(region[field], field_max[field])};
		Entry outside{{}, {.verdict = NW_VERDICT_dropped_no_policy}, true, false, NW_NO_GROUP};
		outside.set[field] = 1;
		if (!part.sets[field][1].empty())
			part.entries.push_back(outside);
	}
	const auto cut_set = [&](std::size_t field, std::uint32_t set) {
		Intervals common = intersection(all.sets[field][set], region[field]);
		work.charge(NW_NO_GROUP,
			    units_per_set * std::min(all.sets[field][set].size(), region[field].size()) +
				    units_per_set * common.size());
		if (common.empty() || common == region[field])
			return common.empty() ? apart : full_set;
		part.sets[field].push_back(std::move(common));
		return static_cast<std::uint32_t>(part.sets[field].size() - 1);
	};
	work.charge(NW_NO_GROUP, all.entries.size() * units_per_entry);
	for (Entry entry : all.entries) {
		bool is_inside = true;
		for (std::size_t field = 0; field < NW_FIELD_COUNT && is_inside && !work.is_spent();
		     field++) {
			std::uint32_t &set = cut[field][entry.set[field]];
			if (set == unknown)
				set = cut_set(field, entry.set[field]);
			entry.set[field] = set;
			is_inside = set != apart;
		}
		if (is_inside)
			part.entries.push_back(entry);
	}
	return part;
}

// One packet that only one of the two lets pass, if the first corner of an entry is one.
std::vector<Region> differing_corner(const Classifier &from, const Classifier &to)
{
	const auto passes = [](const Classifier &tables, const Values &values) {
		return decision_at(tables.decisions, classify(tables, values, {})).verdict ==
		       NW_VERDICT_forwarded_in_xdp;
	};
	for (const Entry &entry : to.entries.entries) {
		Values corner;
		for (std::size_t field = 0; field < NW_FIELD_COUNT; field++)
			corner[field] = to.entries.sets[field][entry.set[field]].front().first;
		if (passes(from, corner) == passes(to, corner))
			continue;
		Region point;
		std::ranges::transform(corner, point.begin(), [](std::uint32_t value) {
			return Intervals{{value, value}};
		});
		return {point};
	}
	return {};
}

class Comparison {
public:
	Comparison(const Entries &from, const Entries &to, std::size_t limit, const Outcomes &outcomes)
	    : from_(from), to_(to), outcomes_(outcomes), limit_(limit)
	{
	}

	// Returns whether all regions were compared completely.
	bool look_at(std::span<const Region> regions)
	{
		Work work(attempt_units);
		bool is_complete = true;
		for (const Region &region : regions) {
			if (work.is_spent() || examples.size() >= limit_)
				return false;
			const auto from = compile_diagram(within(from_, region, work), any_size, work);
			const auto to = compile_diagram(within(to_, region, work), any_size, work);
			if (!from || !to)
				return false;
			const Disagreement found = disagree_by_nodes(*from, *to, limit_, outcomes_);
			is_complete &= found.complete;
			for (const Disagreement::Example &each : found.examples)
				if (examples.size() < limit_ &&
				    reported_
					    .insert({each.from.verdict, each.from.group, each.from.rule,
						     each.to.verdict, each.to.group, each.to.rule})
					    .second)
					examples.push_back(each);
		}
		return is_complete && examples.size() < limit_;
	}

	std::vector<Disagreement::Example> examples;

private:
	const Entries &from_, &to_;
	const Outcomes &outcomes_;
	std::size_t limit_;
	std::set<std::array<std::uint32_t, 6>> reported_;
};

// `corner` is looked at first; an example there is enough.
Disagreement disagree_by_regions(const Entries &then, const Entries &now, std::span<const Region> corner,
				 std::size_t example_limit, const Outcomes &outcomes)
{
	Comparison comparison(then, now, example_limit, outcomes);
	if (!comparison.look_at(corner) && !comparison.examples.empty())
		return {std::move(comparison.examples), false};
	const std::vector<Region> regions = changed_regions(then, now, outcomes);
	const std::array<Region, 1> whole{region_of(now, now.entries.back())};
	// A simple policy of which much has moved is cheaper as a whole.
	const bool is_complete = comparison.look_at(regions) || comparison.look_at(whole);
	return {std::move(comparison.examples), is_complete};
}

// Returns equivalent entries that use the numbers of finer ranges.
Entries renumbered(Entries all, const Families &finer)
{
	for (Intervals &set : all.sets[NW_FIELD_SOURCE])
		set = all.families.source.renumbered(std::move(set), finer.source);
	for (Intervals &set : all.sets[NW_FIELD_DESTINATION])
		set = all.families.destination.renumbered(std::move(set), finer.destination);
	if (!all.families.source.empty())
		return all;
	for (const nw_field field : {NW_FIELD_DESTINATION, NW_FIELD_SOURCE}) { // it lets no IPv6 pass
		const nw_decision dropped{.verdict = NW_VERDICT_dropped_external_source,
					  .group = NW_NO_GROUP,
					  .rule = NW_NO_RULE,
					  .audit_group = NW_NO_GROUP,
					  .audit_rule = NW_NO_RULE};
		Entry entry{{}, dropped, true, false, NW_NO_GROUP};
		entry.set[field] = static_cast<std::uint32_t>(all.sets[field].size());
		all.sets[field].push_back(ipv6_numbers);
		all.entries.insert(all.entries.begin(), entry);
	}
	return all;
}

Disagreement with_addresses(Disagreement found, const Families &families)
{
	for (Disagreement::Example &each : found.examples) {
		each.query.source = families.source.example_of(each.query.source.to_ipv4());
		each.query.destination = families.destination.example_of(each.query.destination.to_ipv4());
	}
	return found;
}

} // namespace

Disagreement disagree(const Entries &from, const Entries &to, std::size_t example_limit,
		      const Outcomes &outcomes)
{
	if (from.families == to.families)
		return with_addresses(disagree_by_regions(from, to, {}, example_limit, outcomes),
				      to.families);
	const Families common{{from.families.source, to.families.source},
			      {from.families.destination, to.families.destination}};
	return with_addresses(disagree_by_regions(renumbered(from, common), renumbered(to, common), {},
						  example_limit, outcomes),
			      common);
}

Disagreement disagree(const Classifier &from, const Classifier &to, std::size_t example_limit,
		      const Outcomes &outcomes)
{
	const Entries &then = from.entries, &now = to.entries;
	const bool are_diagrams = from.root != NW_REF_FOREST && to.root != NW_REF_FOREST;
	if ((!are_diagrams || from.families != 0 || to.families != 0) &&
	    (then.entries.empty() || now.entries.empty()))
		return {{}, false};
	if (then.families != now.families)
		return disagree(then, now, example_limit, outcomes);
	if (are_diagrams)
		return with_addresses(disagree_by_nodes(from, to, example_limit, outcomes), now.families);
	const auto corner = example_limit == 1 ? differing_corner(from, to) : std::vector<Region>();
	return with_addresses(disagree_by_regions(then, now, corner, example_limit, outcomes), now.families);
}

Disagreement disagree(const Classifier &from, const Classifier &to, std::size_t example_limit)
{
	return disagree(from, to, example_limit, {});
}

} // namespace neuwerk::policy
