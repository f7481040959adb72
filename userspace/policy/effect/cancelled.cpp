// Visits the groups and rules in the order of evaluation, and compares each with those before it.
#include "policy/effect/cancelled.h"

#include "base/address.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/model/gateway_traits.h"
#include "policy/model/order.h"
#include "policy/model/rule_traits.h"

namespace neuwerk::policy::effect {

namespace {

using Kind = Cancelled::Kind;

constexpr std::size_t part_limit_count = 64; // sources of a group, or sets of a rule, that are checked singly

bool is_about_packets(const Region &region)
{
	return region.stage < Stage::query;
}

bool has_other_outcome(const Item &earlier, const Item &item)
{
	return earlier.action != item.action ||
	       (item.action == model::Action::deny && earlier.mode != item.mode) ||
	       (item.rule && item.rule->match.tls && !(earlier.rule && earlier.rule->match.tls));
}

class CancelSearch {
public:
	CancelSearch(const model::Policy &policy, const NodeTraits &node, const Numbers &numbers,
		     std::vector<FixableWarning> &out)
	    : policy_(policy), node_(node), numbers_(numbers), maker_(policy, numbers), out_(out),
	      order_cause_count_(order_cause_count(policy))
	{
		std::size_t rule_count = 0;
		for (const model::SourceGroup &group : policy.source_groups)
			rule_count += group.rules.size();
		visits_rules_ = rule_count <= analysed_rule_limit_count;
	}

	void visit_group(std::size_t index)
	{
		const model::SourceGroup &group = policy_.source_groups[index];
		const Values possible = values_from(numbers_.of_sources(group.sources, false));
		if (group.is_disabled || possible->empty())
			return;
		const Item whole{
			&group,    nullptr, index, 0, group.default_action.value_or(model::Action::deny),
			group.mode};
		if (is_meant_to_decide(group)) {
			if (check_group(whole, possible))
				return;
			check_sources(whole);
		}
		Intervals lasting = numbers_.of_sources(group.sources, true);
		const Values certain = lasting == *possible ? possible : values_from(std::move(lasting));
		for (const std::size_t position : by_priority(group.rules)) {
			const model::Rule &rule = group.rules[position];
			if (!is_active(rule) || !(visits_rules_ || matches_everything(rule)))
				continue;
			const Item item = item_of(whole, position);
			if (!check_rule(item, possible) && !only_reports(group, rule))
				earlier_.add(item, certain->empty()
							   ? Regions()
							   : maker_.of_rule(rule, certain, Extent::certain));
		}
		if (!group.default_action)
			return;
		check_default(whole, possible);
		if (!certain->empty())
			earlier_.add(whole, maker_.of_default(group, certain));
	}

	void visit_inbound(std::size_t index)
	{
		const model::InboundRule &rule = policy_.inbound[index];
		if (!is_active(rule))
			return;
		const Item item{.index = index,
				.action = rule.denies ? model::Action::deny : model::Action::allow,
				.expires_s = rule.expires_s};
		if (auto found = cancelled(Kind::inbound, item, maker_.of_inbound(rule, Extent::possible))) {
			for (const Item *earlier : found->by)
				found->is_conflict |= policy_.inbound[earlier->index].target != rule.target;
			report(*found);
		}
		earlier_.add(item, maker_.of_inbound(rule, Extent::certain));
	}

private:
	[[nodiscard]] bool is_active(const auto &rule) const
	{
		return is_enabled(rule) && rule.expires_s > node_.now_s;
	}

	// A group that has only audited or internal rules works behind any other.
	[[nodiscard]] bool is_meant_to_decide(const model::SourceGroup &group) const
	{
		return group.default_action || (group.denies_threats && group.mode == model::Mode::enforce) ||
		       std::ranges::any_of(group.rules, [&](const model::Rule &rule) {
			       return is_active(rule) && rule.mode == model::Mode::enforce &&
				      !is_internal(rule);
		       });
	}

	static Item item_of(const Item &whole, std::size_t index)
	{
		const model::Rule &rule = whole.group->rules[index];
		return {whole.group, &rule, whole.group_index, index, rule.action, rule.mode, rule.expires_s};
	}

	void report(const Cancelled &found)
	{
		if (out_.size() < reported_limit_count)
			out_.push_back(warning_of(policy_, found));
	}

	Remainder remainder_of(const Item &item, const Regions &regions)
	{
		for (const Region &region : regions) {
			if (earlier_.cancelling(item, region, Proof::complete))
				continue;
			if (region.stage == Stage::internal)
				return Remainder::internal;
			if (item.rule && item.mode == model::Mode::audit)
				return Remainder::audit;
			if (!is_about_packets(region))
				return region.is_named || item.rule ? Remainder::names : Remainder::ipv6;
			if (region.is_named)
				return Remainder::other_addresses;
			return earlier_.cancelling(item, region, Proof::usual) ? Remainder::ipv6
									       : Remainder::tunnels;
		}
		return Remainder::none;
	}

	// A site resolver gets every name that any group allows, also a group that never decides.
	[[nodiscard]] bool may_serve_site(const Item &item, const Regions &regions) const
	{
		return node_.has_site_resolvers && item.action == model::Action::allow &&
		       !std::ranges::all_of(regions, is_about_packets);
	}

	// Returns nothing unless earlier items take the usual traffic of all regions.
	std::optional<Cancelled> cancelled(Kind kind, const Item &item, const Regions &regions)
	{
		Cancelled found{kind, item, {}};
		for (const Region &region : regions) {
			if (!is_about_packets(region) || region.is_guard)
				continue;
			const auto by = earlier_.cancelling(item, region, Proof::usual);
			if (!by)
				return std::nullopt;
			found.by.insert(found.by.end(), by->begin(), by->end());
		}
		if (found.by.empty())
			return std::nullopt;
		found.is_conflict = std::ranges::any_of(
			found.by, [&](const Item *earlier) { return has_other_outcome(*earlier, item); });
		found.remainder = remainder_of(item, regions);
		found.is_deletable = found.remainder == Remainder::none && !may_serve_site(item, regions);
		return found;
	}

	void keep_order(Cancelled &found, std::size_t own_cause_count) const
	{
		if (found.remainder != Remainder::none || own_cause_count == 0 ||
		    own_cause_count < order_cause_count_)
			return;
		found.remainder = Remainder::dns_order;
		found.is_deletable = false;
	}

	bool check_group(const Item &whole, const Values &sources)
	{
		const model::SourceGroup &group = *whole.group;
		auto by = earlier_.cancelling(whole, final_region(sources), Proof::usual);
		if (!by || by->empty())
			return false;
		Cancelled found{Kind::group,     whole, std::move(*by),
				Remainder::none, true,  !node_.has_site_resolvers};
		const auto check = [&](const Item &item, const Regions &regions) {
			if (found.remainder == Remainder::none)
				found.remainder = remainder_of(item, regions);
		};
		check(whole, {final_region(sources)});
		for (std::size_t index = 0; index < group.rules.size(); index++)
			if (is_active(group.rules[index]))
				check(item_of(whole, index),
				      maker_.of_rule(group.rules[index], sources, Extent::possible));
		if (group.default_action)
			check(whole, maker_.of_default(group, sources));
		if (group.denies_threats) { // The threat feeds may have any address.
			const model::Rule threats{.action = model::Action::deny, .mode = group.mode};
			check({&group, &threats, 0, 0, threats.action, threats.mode},
			      maker_.of_rule(threats, sources, Extent::possible));
		}
		if (found.remainder == Remainder::none && std::ranges::count(node_.nat_groups, group.id) != 0)
			found.remainder = Remainder::nat;
		found.is_deletable &= found.remainder == Remainder::none;
		keep_order(found, order_cause_count(group));
		report(found);
		return true;
	}

	// A /0 network is skipped, because a last group often has one for the remaining clients.
	void check_sources(const Item &whole)
	{
		const auto check = [&](const model::Sources &one, const std::string &name) {
			auto by = earlier_.cancelling(
				whole, final_region(values_from(numbers_.of_sources(one, false))),
				Proof::usual);
			if (!by || by->empty())
				return false;
			report({Kind::source, whole, std::move(*by), Remainder::none, true, false, name});
			return true;
		};
		const model::Sources &all = whole.group->sources;
		if (all.prefixes.size() + all.sets.size() + all.kubernetes.size() == 1)
			return;
		for (std::size_t i = 0; i < std::min(all.sets.size(), part_limit_count); i++)
			if (check({.sets = {all.sets[i]}}, text("set ", quoted(all.sets[i]))))
				return;
		for (std::size_t i = 0; i < std::min(all.prefixes.size(), part_limit_count); i++)
			if (all.prefixes[i].length != 0 &&
			    check({{all.prefixes[i]}}, format_network(all.prefixes[i])))
				return;
	}

	// Returns whether the rule can be deleted. A rule that agrees with the earlier ones and has a
	// remainder is probably meant for that, and so is an audited one.
	bool check_rule(const Item &item, const Values &sources)
	{
		const model::Rule &rule = *item.rule;
		if (rule.match.dns_hostname)
			return false;
		auto found = cancelled(Kind::rule, item, maker_.of_rule(rule, sources, Extent::possible));
		if (!found) {
			check_destination_sets(item, sources);
			return false;
		}
		const bool is_redundant = found->remainder == Remainder::none;
		keep_order(*found, rule.match.hosts.empty() ? 0 : 1);
		if (is_redundant || (found->is_conflict && rule.mode == model::Mode::enforce))
			report(*found);
		return is_redundant;
	}

	void check_destination_sets(const Item &item, const Values &sources)
	{
		const model::Match &match = item.rule->match;
		if (!has_destination_sets(match) || item.mode == model::Mode::audit ||
		    (match.destinations.empty() && match.sets->destinations.size() == 1))
			return;
		model::Rule narrowed = *item.rule;
		narrowed.match.destinations.clear();
		model::SetReferences sets = *match.sets;
		for (std::size_t i = 0; i < std::min(match.sets->destinations.size(), part_limit_count);
		     i++) {
			sets.destinations = {match.sets->destinations[i]};
			narrowed.match.sets = Indirect(sets);
			auto found = cancelled(Kind::destination_set, item,
					       maker_.of_rule(narrowed, sources, Extent::possible));
			if (!found || !found->is_conflict)
				continue;
			found->part = sets.destinations.front();
			found->is_deletable = false;
			report(*found);
		}
	}

	void check_default(const Item &whole, const Values &sources)
	{
		const auto by = earlier_.cancelling(whole, final_region(sources), Proof::usual);
		if (!by || by->empty() || by->back()->group != whole.group ||
		    by->back()->action == whole.action)
			return;
		const Remainder remainder = remainder_of(whole, maker_.of_default(*whole.group, sources));
		report({Kind::default_action,
			whole,
			{by->back()},
			remainder,
			true,
			remainder == Remainder::none});
	}

	const model::Policy &policy_;
	const NodeTraits &node_;
	const Numbers &numbers_;
	const RegionMaker maker_;
	std::vector<FixableWarning> &out_;
	const std::size_t order_cause_count_;
	bool visits_rules_;
	EarlierItems earlier_;
};

} // namespace

std::vector<FixableWarning> ineffective_items(const model::Policy &policy, const NodeTraits &node)
{
	const Numbers numbers(policy, node.now_s);
	std::vector<FixableWarning> warnings;
	add_wide_lists(policy, numbers, warnings);
	CancelSearch search(policy, node, numbers, warnings);
	for (std::size_t index = 0; index < policy.inbound.size(); index++)
		search.visit_inbound(index);
	for (const std::size_t index : by_priority(policy.source_groups))
		if (warnings.size() < reported_limit_count)
			search.visit_group(index);
	add_unused_sets(policy, warnings);
	return warnings;
}

} // namespace neuwerk::policy::effect
