// Clients by one search in ranges of addresses; names by one pass over all patterns of their group.
#include "names/rules.h"

#include "abi/grant.h"
#include "policy/regex.h"

#include <algorithm>
#include <map>

namespace neuwerk::names {

namespace {

using model::GroupNumber;
using policy::by_priority;
using policy::Interval;
using policy::Intervals;
using policy::NamePatterns;

struct NameRule {
	model::Rule rule;
	std::uint32_t index;
	std::uint16_t set;
};

struct NameGroup {
	std::string id;
	model::Mode mode;
	Intervals sources;
	std::vector<NameRule> rules; // in the order of evaluation
	NamePatterns patterns;       // theirs
};

using Owners = std::map<std::uint64_t, GroupNumber>; // from this address on: the first group that holds it

NameGroup name_group_of(const model::SourceGroup &group)
{
	std::map<std::uint32_t, std::uint16_t> sets;
	for (const std::uint32_t rule : policy::strict_rules_of(group))
		sets.emplace(rule, sets.size() + 1);
	std::vector<NameRule> rules;
	std::vector<std::string> patterns;
	if (policy::has_name_rules(group))
		for (const std::size_t index : by_priority(group.rules)) {
			const model::Rule &rule = group.rules[index];
			if (!rule.match.dns_hostname)
				continue;
			const auto number = static_cast<std::uint32_t>(index);
			rules.push_back({rule, number,
					 rule.strict_dns_binding ? sets.at(number)
								 : std::uint16_t{NW_GRANT_SET_LOOSE}});
			patterns.push_back(*rule.match.dns_hostname);
		}
	return {group.id, group.mode, policy::intervals_of(group.sources.prefixes), std::move(rules),
		NamePatterns(patterns)};
}

template <typename Map>
auto owner_at(Map &owners, std::uint64_t address)
{
	return std::prev(owners.upper_bound(address))->second;
}

void paint(Owners &owners, const Interval &range, GroupNumber group)
{
	const std::uint64_t end = std::uint64_t{range.last} + 1;
	const GroupNumber behind = owner_at(owners, end);
	owners.erase(owners.lower_bound(range.first), owners.upper_bound(end));
	owners.insert({{range.first, group}, {end, behind}});
}

} // namespace

struct NameRules::Tables {
	std::vector<NameGroup> groups; // document order
	std::map<std::string, GroupNumber, std::less<>> by_id;
	std::vector<GroupNumber> auditing; // those with rules in audit mode, in the order of evaluation
	Owners owners{{0, NW_NO_GROUP}};
	bool is_audited = false; // as a whole

	[[nodiscard]] const NameGroup *find(GroupNumber group) const
	{
		const std::size_t index = model::index_of_group(group);
		return index < groups.size() ? &groups[index] : nullptr;
	}
};

NameRules::NameRules(const model::Policy &policy)
{
	auto tables = std::make_shared<Tables>();
	tables->is_audited = policy.default_mode == model::Mode::audit;
	for (const model::SourceGroup &group : policy.source_groups) {
		tables->by_id.emplace(group.id, model::group_number_at(tables->groups.size()));
		tables->groups.push_back(name_group_of(group));
	}
	const std::vector<std::size_t> order = by_priority(policy.source_groups);
	for (const std::size_t group : order)
		if (std::ranges::any_of(tables->groups[group].rules, [](const NameRule &each) {
			    return each.rule.mode == model::Mode::audit;
		    }))
			tables->auditing.push_back(model::group_number_at(group));
	for (auto group = order.rbegin(); group != order.rend(); ++group)
		for (const Interval &range : tables->groups[*group].sources)
			paint(tables->owners, range, model::group_number_at(*group));
	tables_ = std::move(tables);
}

GroupNumber NameRules::group_of(const Address &client) const
{
	return client.is_ipv4() ? owner_at(tables_->owners, client.to_ipv4()) : NW_NO_GROUP;
}

// Every rule that knows the name opens its set, up to the first that forbids it: one host may have a rule for
// each port.
NameVerdict NameRules::judge(GroupNumber group, std::string_view name) const
{
	if (!tables_->find(group))
		return {.is_allowed = tables_->is_audited, .denies = true};
	const NameGroup &own = *tables_->find(group);
	NameVerdict verdict{.is_allowed = own.mode == model::Mode::audit, .group = group, .denies = true};
	for (const std::uint32_t match : own.patterns.matches(name)) {
		const auto &[rule, index, set] = own.rules[match];
		const bool denies = rule.action == model::Action::deny;
		const bool forbids = denies && rule.mode == model::Mode::enforce;
		if (verdict.rule == NW_NO_RULE)
			verdict = {!forbids, group, index, denies};
		if (verdict.is_allowed && (rule.strict_dns_binding || !denies || index == verdict.rule))
			verdict.sets.push_back(set);
		if (forbids && (!verdict.is_allowed || !selects_packets(rule.match)))
			break;
	}
	if (verdict.is_allowed && verdict.rule == NW_NO_RULE && !own.rules.empty())
		verdict.sets.push_back(NW_GRANT_SET_LOOSE);
	std::ranges::sort(verdict.sets);
	verdict.sets.erase(std::ranges::unique(verdict.sets).begin(), verdict.sets.end());
	return verdict;
}

std::optional<NameVerdict> NameRules::audit(const Address &client, std::string_view name) const
{
	for (const GroupNumber group : tables_->auditing) {
		if (!holds(group, client))
			continue;
		const NameGroup &own = *tables_->find(group);
		for (const std::uint32_t match : own.patterns.matches(name))
			if (const NameRule &found = own.rules[match]; found.rule.mode == model::Mode::audit)
				return found.rule.action == model::Action::deny
					       ? std::optional(NameVerdict{true, group, found.index, true})
					       : std::nullopt;
	}
	return std::nullopt;
}

std::string_view NameRules::group_name(GroupNumber group) const
{
	return tables_->find(group) ? std::string_view(tables_->find(group)->id) : "default";
}

std::string_view NameRules::rule_name(GroupNumber group, std::uint32_t rule) const
{
	if (!tables_->find(group) || rule == NW_NO_RULE)
		return {};
	const std::vector<NameRule> &rules = tables_->find(group)->rules;
	const auto found = std::ranges::find(rules, rule, &NameRule::index);
	return found == rules.end() ? std::string_view() : found->rule.id;
}

GroupNumber NameRules::group_named(std::string_view name) const
{
	const auto found = tables_->by_id.find(name);
	return found == tables_->by_id.end() ? NW_NO_GROUP : found->second;
}

bool NameRules::holds(GroupNumber group, const Address &client) const
{
	if (!tables_->find(group) || !client.is_ipv4())
		return false;
	const Intervals &sources = tables_->find(group)->sources;
	const auto range = std::ranges::lower_bound(sources, client.to_ipv4(), {}, &Interval::last);
	return range != sources.end() && range->first <= client.to_ipv4();
}

std::vector<std::vector<GroupNumber>> NameRules::successors(const NameRules &before) const
{
	std::vector<std::vector<GroupNumber>> found(before.tables_->groups.size());
	for (const Owners *owners : {&tables_->owners, &before.tables_->owners})
		for (const auto &[address, unused] : *owners)
			if (const GroupNumber then = owner_at(before.tables_->owners, address),
			    now = owner_at(tables_->owners, address);
			    then != NW_NO_GROUP && now != NW_NO_GROUP)
				found[model::index_of_group(then)].push_back(now);
	for (std::vector<GroupNumber> &groups : found) {
		std::ranges::sort(groups);
		groups.erase(std::ranges::unique(groups).begin(), groups.end());
	}
	return found;
}

bool NameRules::has_hostname_rules() const
{
	return std::ranges::any_of(tables_->groups,
				   [](const NameGroup &group) { return !group.rules.empty(); });
}

bool NameRules::is_like(const NameRules &other) const
{
	const auto same_rule = [](const NameRule &a, const NameRule &b) {
		return a.rule.match == b.rule.match && a.rule.action == b.rule.action &&
		       a.rule.mode == b.rule.mode && a.set == b.set;
	};
	if (!has_hostname_rules() && !other.has_hostname_rules())
		return true;
	return tables_->owners == other.tables_->owners &&
	       std::ranges::equal(
		       tables_->groups, other.tables_->groups, [&](const NameGroup &a, const NameGroup &b) {
			       return a.mode == b.mode && std::ranges::equal(a.rules, b.rules, same_rule);
		       });
}

nw_decision walk(const policy::CompiledPolicy &policy, const NameRules &rules, const model::Packet &query,
		 std::string_view name)
{
	const NameVerdict verdict = rules.judge(rules.group_of(query.source), name);
	return policy::walk(policy, query, [&](std::uint16_t group, std::uint16_t set) {
		return group == verdict.group && std::ranges::binary_search(verdict.sets, set);
	});
}

} // namespace neuwerk::names
