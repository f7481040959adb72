// Finds the fixes that could open what a rule has closed. It ignores the selectors, so it errs towards yes.
#include "policy/effect/effect.h"

#include "policy/model/order.h"
#include "policy/model/rule_traits.h"

#include <charconv>

namespace neuwerk::policy::effect {

namespace {

using model::InboundRule;
using model::Rule;
using model::SourceGroup;

// "source_groups[1].rules[0].match" has 1 and 0.
std::vector<std::size_t> indexes_in(std::string_view path)
{
	std::vector<std::size_t> indexes;
	for (std::size_t at = 0; (at = path.find('[', at)) != std::string_view::npos;)
		std::from_chars(path.data() + ++at, path.data() + path.size(), indexes.emplace_back());
	return indexes;
}

// An allow with match.tls denies the requests or certificates that it does not match.
bool closes_traffic(const Rule &rule)
{
	return is_enabled(rule) && rule.mode == model::Mode::enforce &&
	       (rule.action == model::Action::deny || rule.match.tls);
}

bool passes_traffic(const SourceGroup &group, const Rule &rule)
{
	return is_enabled(rule) && (rule.action == model::Action::allow ||
				    (rule.mode == model::Mode::audit && !only_reports(group, rule)));
}

bool passes_traffic(const SourceGroup &group)
{
	return group.default_action == model::Action::allow || group.mode == model::Mode::audit ||
	       std::ranges::any_of(group.rules,
				   [&](const Rule &rule) { return passes_traffic(group, rule); });
}

bool closes_threats(const SourceGroup &group)
{
	return group.denies_threats && group.mode == model::Mode::enforce;
}

bool may_share_clients(const model::Sources &one, const model::Sources &other)
{
	const auto is_written = [](const model::Sources &each) {
		return each.sets.empty() && each.kubernetes.empty();
	};
	return !is_written(one) || !is_written(other) ||
	       std::ranges::any_of(one.prefixes, [&](const Network &first) {
		       return std::ranges::any_of(other.prefixes, [&](const Network &second) {
			       return first.contains(second.address) || second.contains(first.address);
		       });
	       });
}

// Whether the group has the same deny before any rule that lets traffic pass.
bool repeats_deny(const SourceGroup &group, const Rule &deny)
{
	for (const std::size_t index : by_priority(group.rules)) {
		const Rule &rule = group.rules[index];
		if (passes_traffic(group, rule))
			return false;
		if (closes_traffic(rule) && deny.action == model::Action::deny && rule.match == deny.match &&
		    rule.expires_s >= deny.expires_s)
			return true;
	}
	return false;
}

// Tests the items that `moved` overtakes when it goes before `next`.
template <typename Item>
bool overtakes_any(const std::vector<Item> &items, std::size_t moved, std::size_t next, const auto &is_wanted)
{
	const std::vector<std::size_t> order = by_priority(items);
	const auto first = std::ranges::find(order, next);
	return std::any_of(first, std::find(first, order.end(), moved),
			   [&](std::size_t index) { return is_wanted(items[index]); });
}

// An allow for any destination resolves every name unless its clients also reach an allow by name. A group
// that ends their evaluation can hide that one.
bool ends_allowing_by_name(const std::vector<SourceGroup> &groups, std::size_t moved, std::size_t next)
{
	const auto has_allow = [&](const SourceGroup &group, const auto &is_wanted) {
		return std::ranges::any_of(group.rules,
					   [&](const Rule &rule) {
						   return passes_traffic(group, rule) &&
							  is_wanted(rule.match);
					   }) &&
		       may_share_clients(groups[moved].sources, group.sources);
	};
	const auto opens_names = [&](const SourceGroup &group) {
		return has_allow(group, std::not_fn(model::has_names));
	};
	const auto lists_names = [&](const SourceGroup &group) {
		return has_allow(group, [](const model::Match &match) {
			return has_names(match) || has_destination_sets(match);
		});
	};
	return overtakes_any(groups, next, by_priority(groups).front(), opens_names) &&
	       overtakes_any(groups, moved, next, lists_names);
}

bool group_move_reopens(const std::vector<SourceGroup> &groups, std::size_t moved, std::size_t next)
{
	const SourceGroup &group = groups[moved];
	const auto is_bypassed = [&](const Rule &rule) {
		return closes_traffic(rule) && !repeats_deny(group, rule);
	};
	return passes_traffic(group) && overtakes_any(groups, moved, next, [&](const SourceGroup &other) {
		       return !other.is_disabled &&
			      ((closes_threats(other) && !closes_threats(group)) ||
			       std::ranges::any_of(other.rules, is_bypassed)) &&
			      may_share_clients(group.sources, other.sources);
	       });
}

bool move_reopens(const model::Policy &policy, const Edit &edit)
{
	const std::vector<std::size_t> at = indexes_in(edit.path);
	const std::size_t moved = at.back(), next = indexes_in(edit.before).back();
	if (edit.path.starts_with(model::inbound_group_id))
		return !policy.inbound[moved].denies &&
		       std::ranges::any_of(
			       std::span(policy.inbound).subspan(next, moved - next),
			       [](const InboundRule &rule) { return rule.denies && is_enabled(rule); });
	if (at.size() == 1)
		return group_move_reopens(policy.source_groups, moved, next) ||
		       ends_allowing_by_name(policy.source_groups, moved, next);
	const SourceGroup &group = policy.source_groups[at.front()];
	return passes_traffic(group, group.rules[moved]) &&
	       overtakes_any(group.rules, moved, next, closes_traffic);
}

// In the packet order, whatever lets traffic pass can decide a query before a later deny of its name.
bool packet_order_reopens(const model::Policy &policy)
{
	bool has_passed = false;
	for (const std::size_t place : by_priority(policy.source_groups)) {
		const SourceGroup &group = policy.source_groups[place];
		for (const std::size_t index : by_priority(group.rules)) {
			const Rule &rule = group.rules[index];
			if (has_passed && closes_traffic(rule) && has_names(rule.match))
				return true;
			has_passed |= passes_traffic(group, rule) && !has_names(rule.match);
		}
		has_passed |= group.default_action && passes_traffic(group);
	}
	return false;
}

// Any edit but a move deletes or narrows the item at its path.
bool edit_reopens(const model::Policy &policy, const Edit &edit)
{
	if (edit.kind == Edit::Kind::move)
		return move_reopens(policy, edit);
	const std::vector<std::size_t> at = indexes_in(edit.path);
	if (at.empty())
		return packet_order_reopens(policy);
	if (edit.path.starts_with(model::inbound_group_id))
		return policy.inbound[at.front()].denies;
	const SourceGroup &group = policy.source_groups[at.front()];
	return at.size() == 1 ? closes_threats(group) || std::ranges::any_of(group.rules, closes_traffic)
			      : closes_traffic(group.rules[at.back()]);
}

} // namespace

void drop_reopening_fixes(const model::Policy &policy, FixableWarning &warning)
{
	std::erase_if(warning.fixes, [&](const Fix &fix) {
		return fix.changes_traffic && std::ranges::any_of(fix.edits, [&](const Edit &edit) {
			       return edit_reopens(policy, edit);
		       });
	});
}

} // namespace neuwerk::policy::effect
