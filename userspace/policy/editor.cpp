// Translates a change of one rule into a change of the ordered entries from compile_entries.cpp.
#include "policy/edit.h"

#include "abi/forest.h"
#include "policy/classifier/draft.h"
#include "policy/compile.h"
#include "policy/grant_sets.h"

#include <algorithm>

namespace neuwerk::policy {

namespace {

using Rank = std::pair<std::uint32_t, std::size_t>; // priority and position; the lower is evaluated first

std::unexpected<Error> needs_compiler(const char *why)
{
	return fail(ErrorKind::resource_exhausted, why);
}

Rank rank_after(const model::SourceGroup &group, std::uint32_t rule, const RulePlaces &places)
{
	const std::uint32_t place = places.after(rule);
	return {group.rules[rule].priority_is_place.is_so ? place : group.rules[rule].priority, place};
}

// A rule whose priority defaults to its position may overtake a rule with an explicit priority.
bool others_keep_order(const model::SourceGroup &group, const RulePlaces &places)
{
	const auto differ = [](const model::Rule &a, const model::Rule &b) {
		return a.priority_is_place.is_so != b.priority_is_place.is_so;
	};
	if (places.from == places.to || std::ranges::adjacent_find(group.rules, differ) == group.rules.end())
		return true;
	std::vector<std::pair<Rank, Rank>> ranks; // before, after
	for (std::uint32_t rule = 0; rule < group.rules.size(); rule++)
		if (rule != places.from)
			ranks.emplace_back(Rank(group.rules[rule].priority, rule),
					   rank_after(group, rule, places));
	std::ranges::stable_sort(ranks);
	return std::ranges::is_sorted(ranks, {}, &std::pair<Rank, Rank>::second);
}

// Whether the entries that need a grant stay what they are.
bool keeps_grants(const model::SourceGroup &group, const model::Rule *old, const model::Rule *rule)
{
	if ((old && old->strict_dns_binding) || (rule && rule->strict_dns_binding))
		return false;
	const auto is_named = [](const model::Rule *one) { return one && one->match.dns_hostname; };
	return is_named(old) == is_named(rule) ||
	       std::ranges::any_of(group.rules, [&](const model::Rule &other) {
		       return &other != old && is_named(&other);
	       });
}

// One entry, or none where the rule selects no packet.
Result<Entries> entries_of(const model::SourceGroup &group, const RuleChange &change,
			   const Families &families, bool has_tunnels)
{
	if (!change.places.to)
		return Entries();
	model::Policy alone{};
	alone.source_groups.push_back({group.id, 0, group.mode, group.sources, {change.rule}, {}});
	alone.source_groups[0].takes_any_resolver = group.takes_any_resolver;
	if (has_tunnels) // This rule replaces those of the policy that name ESP or GRE.
		alone.source_groups[0].rules.push_back({.match = {.protocol = IPPROTO_ESP}});
	NW_TRY(check_compilable(alone));
	if (!families.destination.fits(change.rule.match.destinations))
		return needs_compiler("other ranges of IPv6");
	Work work;
	Entries all = flatten(alone, {}, families, work);
	std::erase_if(all.entries, [](const Entry &entry) { return entry.decision.rule != 0; });
	const model::Decider decider{model::group_number_at(change.places.group), *change.places.to};
	for (Entry &entry : all.entries) {
		entry.group = decider.group;
		entry.decision.group = decider.group_word();
		entry.decision.rule = decider.rule_word();
	}
	return all;
}

// Returns the first index for which `holds` is false.
std::size_t first_not(std::size_t begin, std::size_t end, const auto &holds)
{
	while (begin < end)
		if (const std::size_t middle = (begin + end) / 2; holds(middle))
			begin = middle + 1;
		else
			end = middle;
	return begin;
}

// The entry indices of the removed rule, and of the first rule after the added one.
struct Indices {
	std::optional<std::size_t> old;
	std::size_t next = 0;
};

// Also updates the positions of the other rules of the group.
Indices reposition_rules(Draft &draft, const model::Policy &policy, const RuleChange &change,
			 bool has_tunnels)
{
	const RulePlaces &places = change.places;
	const model::SourceGroup &group = policy.source_groups[places.group];
	const model::GroupNumber number = model::group_number_at(places.group);
	const std::size_t end_of_groups = draft.size() - (has_tunnels ? 2 : 1);
	const std::size_t first = first_not(0, end_of_groups, [&](std::size_t index) {
		const std::size_t other = model::index_of_group(draft[index].group);
		return other >= policy.source_groups.size() ||
		       Rank(policy.source_groups[other].priority, other) < Rank(group.priority, places.group);
	});
	std::size_t end = first; // of its rules
	Indices found;
	for (; draft[end].group == number; end++) {
		const std::uint32_t rule = model::Decider::of(draft[end].decision).rule;
		if (rule >= group.rules.size())
			break;
		if (rule == places.from)
			found.old = end;
	}
	const Rank rank(change.rule.priority, places.to.value_or(0));
	found.next = first_not(first, end, [&](std::size_t index) {
		if (index == found.old && index == first)
			return true;
		index -= index == found.old ? 1 : 0; // it counts as the one before it
		const std::uint32_t rule = model::Decider::of(draft[index].decision).rule;
		return selects_packets(group.rules[rule].match) && rank_after(group, rule, places) < rank;
	});
	for (std::size_t index = first; index < end && places.from != places.to; index++)
		draft.set_rule_word(
			index,
			model::Decider{number, places.after(model::Decider::of(draft[index].decision).rule)}
				.rule_word());
	return found;
}

} // namespace

bool Editor::takes_edits() const
{
	const Classifier &base = base_.classifier();
	return base.root == NW_REF_FOREST && !base.entries.entries.empty() && !base.notes.is_tight;
}

Result<Editor::Step> Editor::after(const model::Policy &policy, const RuleChange &change, Budget budget) const
{
	const model::SourceGroup &group = policy.source_groups[change.places.group];
	const model::Rule *old = change.places.from ? &group.rules[*change.places.from] : nullptr;
	const model::Rule *rule = change.places.to ? &change.rule : nullptr;
	if (!takes_edits())
		return needs_compiler("no forest");
	if (base_.resolved() || (rule && uses_sets(*rule)))
		return needs_compiler("a rule with sets is several entries");
	if (has_tls_rules(base_.tables().hosts) || (rule && has_tls(*rule)))
		return needs_compiler("the TLS rules name the places of other rules");
	const Gateway &gateway = *base_.tables().gateway;
	if (gateway.has_internal_rules || (rule && is_internal(*rule)))
		return needs_compiler("internal rules precede all groups");
	if ((old && names_tunnel(*old)) || (rule && names_tunnel(*rule) && !gateway.has_tunnels))
		return needs_compiler("the first or last rule for ESP or GRE changes the other entries");
	if (policy.default_mode == model::Mode::audit && uses_any_resolver(policy))
		return needs_compiler("the audited default has an entry for each group with any_resolver");
	if (!keeps_grants(group, old, rule))
		return needs_compiler("other grants");
	if (!others_keep_order(group, change.places))
		return needs_compiler("another order");
	const auto coming =
		NW_TRY(entries_of(group, change, base_.classifier().entries.families, gateway.has_tunnels));

	const auto draft =
		draft_ ? std::make_shared<Draft>(*draft_) : std::make_shared<Draft>(base_.classifier());
	auto [gone, index] = reposition_rules(*draft, policy, change, gateway.has_tunnels);
	index -= gone && *gone < index ? 1 : 0;
	if (gone == index && !coming.entries.empty()) {
		draft->replace(index, coming.entries.front(), coming);
	} else {
		if (gone)
			draft->erase(*gone);
		for (const Entry &entry : coming.entries)
			draft->insert(index, entry, coming);
	}
	const auto tables = std::make_shared<CompiledPolicy::Tables>(compiled_.tables().names_alone());
	tables->hosts = base_.tables().hosts;
	tables->gateway = base_.tables().gateway;
	tables->has_rejects |= change.rule.rejects;
	budget.nodes -= std::min(budget.nodes,
				 node_count_of(tables->hosts) +
					 node_count_of(gateway, tables->has_rejects ? budget.decisions : 0));
	auto classifier = NW_TRY(draft->compile(budget));

	tables->classifier = std::move(classifier);
	if (!old || change.places.from != change.places.to || old->id != change.rule.id ||
	    old->rejects != change.rule.rejects)
		tables->edits.push_back({change.places, change.rule.id, change.rule.rejects});
	const auto affects_names = [&](const model::Rule *one) {
		return one && (one->match.dns_hostname ||
			       (has_any_destination(one->match) && has_packet_order(policy)));
	};
	Step step{.editor = *this,
		  .keeps_names = !affects_names(old) && !affects_names(rule),
		  .is_unreached = rule && selects_packets(rule->match) &&
				  (coming.entries.empty() || draft->is_hidden(index, tables->classifier))};
	step.editor.compiled_ = CompiledPolicy(tables);
	step.editor.draft_ = draft;
	return step;
}

} // namespace neuwerk::policy
