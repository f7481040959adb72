// Recognises the own rules by their form, and compares them with the wanted ones.
#include "dataplane/routing/own_rules.h"

#include "dataplane/routing/rule_set.h"

#include <linux/rtnetlink.h>

#include <algorithm>
#include <bitset>

namespace neuwerk::routing {

namespace {

// systemd-networkd removes foreign rules unless they are marked as the kernel's.
constexpr std::uint8_t own_origin = RTPROT_KERNEL;
constexpr std::uint32_t mark_prefix_mask = ~(2 * table_limit_count - 1);

bool has_own_mark(const Rule &rule)
{
	return (rule.mark & mark_prefix_mask) == first_table_mark && rule.input == "lo";
}

bool is_table_rule_of(const Rule &own, const Rule &rule)
{
	return own.priority == first_own_priority && has_own_mark(own) && own.table == rule.table &&
	       own.suppressed_length == rule.suppressed_length &&
	       own.suppressed_group == rule.suppressed_group;
}

// Other modules add and remove these.
bool has_other_owner(const Rule &rule)
{
	return rule.table == public_source_table ||
	       (rule.table == proxy_table && rule.priority == first_own_priority);
}

// A table keeps its mark, because open sockets have it.
std::vector<Rule> table_rules(std::span<const Rule> all)
{
	std::vector<Rule> wanted;
	std::bitset<table_limit_count> is_taken;
	for (const Rule &rule : all)
		if (has_own_mark(rule) && rule.action == FR_ACT_TO_TBL &&
		    rule.priority == first_own_priority && std::ranges::any_of(all, [&](const Rule &user) {
			    return is_table_rule_of(rule, user) && !is_ignored(user);
		    }))
			is_taken.set(rule.mark % table_limit_count);
	for (const Rule &rule : all) {
		if (rule.action != FR_ACT_TO_TBL || is_ignored(rule) || table_mark_of(rule, wanted) != 0)
			continue;
		std::uint32_t mark = table_mark_of(rule, all);
		for (std::uint32_t i = 0; mark == 0 && i < table_limit_count; i++)
			mark = is_taken[i] ? 0 : first_table_mark + i;
		if (mark == 0)
			continue;
		is_taken.set(mark % table_limit_count);
		wanted.push_back({.priority = first_own_priority,
				  .table = rule.table,
				  .suppressed_length = rule.suppressed_length,
				  .suppressed_group = rule.suppressed_group,
				  .input = "lo",
				  .mark = mark,
				  .mark_mask = ~query_mark_bit});
	}
	wanted.push_back({.priority = first_own_priority + 1,
			  .action = FR_ACT_UNREACHABLE,
			  .input = "lo",
			  .mark = first_table_mark | query_mark_bit,
			  .mark_mask = mark_prefix_mask | query_mark_bit});
	return wanted;
}

std::vector<Rule> usual_rules(std::span<const Rule> all)
{
	std::vector<Rule> wanted =
		std::ranges::any_of(all, is_selective) ? table_rules(all) : std::vector<Rule>();
	wanted.push_back({.priority = last_own_priority - 1,
			  .table = RT_TABLE_LOCAL,
			  .is_inverted = true,
			  .input = "lo"});
	wanted.push_back({.priority = last_own_priority,
			  .action = FR_ACT_BLACKHOLE,
			  .is_inverted = true,
			  .input = "lo"});
	for (Rule &rule : wanted)
		rule.origin = own_origin;
	return wanted;
}

// The copies share one priority, so that later programs have many left. The rule of the VRFs is copied too,
// or their packets would reach the blackhole first.
std::vector<Rule> early_rules(std::span<const Rule> all, std::span<const Rule> usual)
{
	const Rule *earlier = first_earlier_rule(all);
	if (!earlier)
		return {};
	std::vector<Rule> wanted;
	for (const Rule &rule : all)
		if (rule.priority == first_own_priority && (rule.selects_vrf || rule.table == proxy_table))
			wanted.push_back(rule);
	wanted.insert(wanted.end(), usual.begin(), usual.end());
	for (Rule &rule : wanted) {
		rule.priority = std::clamp(earlier->priority, 1U, first_own_priority) - 1;
		rule.origin = own_origin;
	}
	return wanted;
}

} // namespace

bool is_own(const Rule &rule)
{
	if (rule.priority < first_own_priority && rule.origin != own_origin)
		return false;
	const bool blocks_forwarding = rule.is_inverted && rule.input == "lo" &&
				       rule.priority <= last_own_priority &&
				       (rule.action == FR_ACT_BLACKHOLE || rule.table == RT_TABLE_LOCAL);
	return blocks_forwarding || has_own_mark(rule) || rule.table == proxy_table ||
	       rule.table == public_source_table || (rule.selects_vrf && rule.priority < first_own_priority);
}

std::uint32_t table_mark_of(const Rule &rule, std::span<const Rule> all)
{
	const auto found =
		std::ranges::find_if(all, [&](const Rule &own) { return is_table_rule_of(own, rule); });
	return found == all.end() ? 0 : found->mark;
}

const Rule *first_earlier_rule(std::span<const Rule> all)
{
	const auto found = std::ranges::find_if_not(all, is_ignored);
	return found != all.end() && found->priority <= last_own_priority ? &*found : nullptr;
}

// The order of the copies matters, so they are replaced together. The old blackhole goes first.
RuleChanges changes_to_repair(std::span<const Rule> all)
{
	const std::vector<Rule> usual = usual_rules(all), early = early_rules(all, usual);
	std::vector<Rule> missing = usual, copies;
	RuleChanges changes;
	for (const Rule &rule : all) {
		if (!is_own(rule) || has_other_owner(rule))
			continue;
		if (rule.priority < first_own_priority)
			copies.push_back(rule);
		else if (std::erase(missing, rule) == 0)
			changes.removals.push_back(rule);
	}
	if (copies != early) {
		changes.additions = early;
		changes.removals.insert(changes.removals.end(), copies.rbegin(), copies.rend());
	}
	changes.additions.insert(changes.additions.end(), missing.begin(), missing.end());
	return changes;
}

RuleChanges changes_to_uninstall(std::span<const Rule> all)
{
	RuleChanges changes;
	std::copy_if(all.rbegin(), all.rend(), std::back_inserter(changes.removals),
		     [](const Rule &rule) { return is_own(rule) && !has_other_owner(rule); });
	return changes;
}

} // namespace neuwerk::routing
