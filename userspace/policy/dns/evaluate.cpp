// Evaluates one name for a client or for a group.
#include "abi/grant.h"
#include "policy/dns/tables.h"
#include "policy/hosts/hosts.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

using Tables = NameRules::Tables;
using Rules = std::vector<const NameRule *>;

// Deny rules of other groups that one grant feeds. Further rules still deny queries and server names.
constexpr std::size_t foreign_denial_limit_count = 32;

struct Lookup {
	Lookup(const Tables &tables, std::string_view asked)
	    : name(asked), found(tables.sets.find_hosts(tables.hosts, asked))
	{
	}

	// For an alias target: the denying entries and patterns that also cover the alias do not count.
	Lookup(const Tables &tables, std::string_view target, std::string_view of) : Lookup(tables, target)
	{
		alias = of;
		const std::vector<std::uint32_t> only_target =
			tables.sets.find_hosts(tables.hosts, target, alias);
		std::erase_if(found, [&](std::uint32_t value) {
			const NameRule *rule = tables.rule_of(value);
			return !rule || (rule->denies && !std::ranges::binary_search(only_target, value));
		});
	}

	[[nodiscard]] Rules in(const NameGroup &group) const
	{
		Rules rules = group.matches(name, found);
		for (const NameRule *pattern : alias ? group.matches(*alias, {}) : Rules())
			if (pattern->denies)
				std::erase(rules, pattern);
		return rules;
	}

	std::string_view name;
	std::vector<std::uint32_t> found;
	std::optional<std::string_view> alias;
};

// A hosts rule that denies only some ports must not keep the name from resolving.
bool matches_query(const NameRule *rule)
{
	return rule->kind != NameRule::Kind::hosts || !rule->denies || !rule->has_selectors;
}

const NameRule *deciding_rule(const Rules &rules)
{
	const auto found = std::ranges::find_if(
		rules, [](const NameRule *rule) { return !rule->only_reports && matches_query(rule); });
	return found == rules.end() ? nullptr : *found;
}

bool forbids(const NameRule *rule)
{
	return rule && rule->denies && !rule->is_audited;
}

NameVerdict verdict_of(const NameGroup &group, const NameRule &rule)
{
	return {!forbids(&rule), group.number, rule.index, rule.denies, true};
}

NameVerdict by_one_group(const Tables &tables, const NameGroup *group, const Lookup &lookup)
{
	if (!group)
		return {.is_allowed = tables.is_audited, .denies = true};
	if (const NameRule *rule = deciding_rule(lookup.in(*group)))
		return verdict_of(*group, *rule);
	return {.is_allowed = group->mode == model::Mode::audit, .group = group->number, .denies = true};
}

NameVerdict in_packet_order(const Tables &tables, const Network &clients, const Lookup &lookup)
{
	const std::vector<std::uint32_t> ranks = tables.deciding.ranks(clients);
	NameVerdict verdict;
	std::vector<model::GroupNumber> others;
	for (const std::uint32_t rank : ranks) {
		const NameGroup &group = tables.ranked(rank);
		const Rules rules = lookup.in(group);
		if (const NameRule *rule = deciding_rule(rules); rule && !verdict.is_by_name)
			verdict = verdict_of(group, *rule);
		else if (!rules.empty())
			others.push_back(group.number);
		if (group.last)
			break;
	}
	if (!verdict.is_by_name)
		verdict = tables.fallback(clients, ranks);
	std::erase(others, verdict.group);
	verdict.other_groups = std::move(others);
	return verdict;
}

std::vector<model::GroupNumber> allowing_groups(const Tables &tables, const Lookup &lookup)
{
	std::vector<model::GroupNumber> groups = tables.with_patterns;
	for (const std::uint32_t value : lookup.found)
		groups.push_back(value >> 16);
	std::ranges::sort(groups);
	groups.erase(std::ranges::unique(groups).begin(), groups.end());
	std::erase_if(groups, [&](model::GroupNumber group) {
		const NameRule *rule = deciding_rule(lookup.in(*tables.find(group)));
		return !rule || forbids(rule);
	});
	return groups;
}

// The resolver gets the name if one of its clients could.
NameVerdict for_site(const Tables &tables, NameVerdict verdict, const Lookup &lookup)
{
	std::vector<model::GroupNumber> groups = allowing_groups(tables, lookup);
	for (const model::GroupNumber group : groups)
		if (verdict.denies)
			verdict = by_one_group(tables, tables.find(group), lookup);
	for (const Network &network : tables.open_networks)
		if (!verdict.is_allowed)
			verdict = in_packet_order(tables, network, lookup);
	std::erase(groups, verdict.group);
	verdict.other_groups = std::move(groups);
	return verdict;
}

bool opens_only_public(const Tables &tables, const NameRule &rule, std::string_view name)
{
	const auto contains_name = [&](const std::string &domain) {
		return domain.empty() || hosts::is_within(name, domain);
	};
	return rule.opens_only_public && !std::ranges::binary_search(rule.exact_names, name) &&
	       std::ranges::none_of(tables.private_domains, contains_name);
}

// Every rule that covers the name gets the address, up to one that denies all packets to it. That one hides
// no later deny. The loose rules share one set, which gets private addresses if any of them does.
void add_sets(const Tables &tables, const Rules &rules, std::string_view name, bool is_allowed,
	      Membership &out)
{
	GrantSets with_private;
	bool is_closed = false;
	for (const NameRule *rule : rules) {
		if (is_closed && !(forbids(rule) && rule->kind == NameRule::Kind::strict))
			continue;
		const bool is_hosts_denial = rule->kind == NameRule::Kind::hosts && forbids(rule);
		const bool has_set =
			rule->kind != NameRule::Kind::loose || !rule->denies || rule == rules.front();
		if (is_hosts_denial ? rule->covers_every_name : is_allowed && has_set) {
			out.sets.push_back(rule->set);
			const bool opens = !forbids(rule) && !rule->only_reports;
			const bool is_public = opens_only_public(tables, *rule, name);
			(is_public ? out.public_sets : with_private).push_back(rule->set);
			out.opens |= opens;
			out.opens_private |= opens && !is_public;
			if (rule->kind != NameRule::Kind::hosts)
				out.pattern_sets.push_back(rule->set);
		}
		is_closed |= forbids(rule) && !rule->has_selectors;
	}
	std::erase_if(out.public_sets, [&](std::uint16_t set) {
		return set == NW_GRANT_SET_LOOSE && std::ranges::count(with_private, set) != 0;
	});
}

// Whether an earlier rule allows the name for clients of the deny rule `denial`.
bool has_exception(const Tables &tables, std::uint32_t denial, const Lookup &lookup)
{
	const NameGroup &denying = tables.groups[denial >> 16];
	return std::ranges::any_of(lookup.found, [&](std::uint32_t value) {
		const NameGroup &group = tables.groups[value >> 16];
		const NameRule *rule = tables.rule_of(value);
		return rule && !rule->denies &&
		       std::pair(group.rank, value) < std::pair(denying.rank, denial) &&
		       group.sources.overlaps(denying.sources);
	});
}

// The exception for an alias target does not cover the alias's server name, so the deny must not either.
void add_denials(const Tables &tables, model::GroupNumber own, const Lookup &lookup, Membership &out)
{
	for (const std::uint32_t value : lookup.found) {
		const NameRule *rule = tables.rule_of(value);
		if (forbids(rule) && !rule->covers_every_name &&
		    (value >> 16 == own || out.denials.size() < foreign_denial_limit_count) &&
		    !(lookup.alias && !rule->has_selectors && has_exception(tables, value, lookup)))
			out.denials.push_back(value);
	}
}

NameVerdict verdict_for(const Tables &tables, const Address &client, const Lookup &lookup)
{
	const Network host = tables.source_of(client);
	NameVerdict verdict = tables.has_packet_order
				      ? in_packet_order(tables, host, lookup)
				      : by_one_group(tables, tables.find(tables.first_group(host)), lookup);
	if (tables.site_resolvers.contains(client))
		return for_site(tables, std::move(verdict), lookup);
	return verdict;
}

std::optional<NameVerdict> audited_denial(const Tables &tables, const Address &client, const Lookup &lookup,
					  bool NameRule::*counts)
{
	for (const std::uint32_t rank : tables.deciding.ranks(tables.source_of(client))) {
		const NameGroup &group = tables.ranked(rank);
		for (const NameRule *rule : lookup.in(group))
			if (rule->*counts && matches_query(rule))
				return rule->denies ? std::optional(verdict_of(group, *rule)) : std::nullopt;
	}
	return std::nullopt;
}

void sort_unique(auto &values)
{
	std::ranges::sort(values);
	values.erase(std::ranges::unique(values).begin(), values.end());
}

} // namespace

NameVerdict NameRules::evaluate(const Address &client, std::string_view name) const
{
	return verdict_for(*tables_, client, {*tables_, name});
}

std::optional<NameVerdict> NameRules::alias_denial(const Address &client, std::string_view name,
						   std::string_view target) const
{
	if (!tables_->has_denials)
		return std::nullopt;
	const Lookup lookup(*tables_, target, name);
	if (NameVerdict verdict = verdict_for(*tables_, client, lookup); verdict.denies && verdict.is_by_name)
		return verdict;
	return tables_->has_audit_rules ? audited_denial(*tables_, client, lookup, &NameRule::only_reports)
					: std::nullopt;
}

std::optional<NameVerdict> NameRules::audit(const Address &client, std::string_view name) const
{
	if (!tables_->has_audit_rules)
		return std::nullopt;
	return audited_denial(*tables_, client, {*tables_, name}, &NameRule::is_audited);
}

std::optional<Membership> NameRules::membership(model::GroupNumber number, std::string_view name,
						std::span<const std::string_view> targets) const
{
	const Lookup lookup(*tables_, name);
	const NameGroup *group = tables_->find(number);
	Rules rules = group ? lookup.in(*group) : Rules();
	// A rule that only reports needs the address only to have its connections inspected.
	std::erase_if(rules, [](const NameRule *rule) {
		return rule->only_reports && (!rule->has_tls || rule->kind == NameRule::Kind::loose);
	});
	const bool is_unlisted = std::ranges::all_of(rules, &NameRule::only_reports);
	bool is_allowed = !forbids(deciding_rule(rules));
	Membership out;
	if (!has_packet_order()) {
		if (!is_allowed || (is_unlisted && !by_one_group(*tables_, group, lookup).is_allowed))
			return std::nullopt;
		if (is_unlisted && group && !group->rules.empty()) // a group in audit mode
			out.sets = out.pattern_sets = {NW_GRANT_SET_LOOSE};
		out.opens = true;
		out.opens_private = is_unlisted;
	} else if (tables_->has_denials) {
		add_denials(*tables_, number, lookup, out);
		for (const std::string_view target : targets) {
			const Lookup alias(*tables_, target, name);
			const NameRule *rule = group ? deciding_rule(alias.in(*group)) : nullptr;
			is_allowed &= !forbids(rule);
			add_denials(*tables_, number, alias, out);
		}
	}
	add_sets(*tables_, rules, name, is_allowed, out);
	sort_unique(out.public_sets);
	sort_unique(out.sets);
	sort_unique(out.pattern_sets);
	sort_unique(out.denials);
	std::ranges::copy_if(out.denials, std::back_inserter(out.intercepted),
			     [&](std::uint32_t value) { return tables_->rule_of(value)->intercepts; });
	return out;
}

std::vector<model::GroupNumber> NameRules::heirs(const NameRules &before, model::GroupNumber group,
						 std::string_view name) const
{
	const bool has_site_resolvers = !tables_->site_resolvers.networks().empty();
	if (!has_packet_order() && !has_site_resolvers)
		return {};
	std::vector<model::GroupNumber> groups = allowing_groups(*tables_, {*tables_, name});
	if (const NameGroup *old = before.tables_->find(group); old && !has_site_resolvers)
		std::erase_if(groups, [&](model::GroupNumber each) {
			return !tables_->find(each)->sources.overlaps(old->sources);
		});
	return groups;
}

} // namespace neuwerk::names
