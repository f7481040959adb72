// Extracts the hostname rules and the defaults from a policy.
#include "policy/dns/tables.h"

#include "abi/grant.h"
#include "base/networks.h"
#include "policy/hosts/hosts.h"
#include "policy/inspection/inspection.h"
#include "policy/model/rule_traits.h"
#include "policy/tls_image.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

constexpr std::size_t open_network_limit_count = 64; // A query of a site resolver may visit each.

bool limits_packets(const model::Match &match, const NetworkSet &sources)
{
	const auto has_all = [&](const Network &all) {
		return !sources.has_family(all.address.is_ipv4()) ||
		       std::ranges::count(match.destinations, all) != 0;
	};
	return match.protocol || match.tls || has_destination_sets(match) || !match.source_ports.empty() ||
	       !match.destination_ports.empty() || !match.icmp_types.empty() || !match.icmp_codes.empty() ||
	       !(match.destinations.empty() || (has_all({}) && has_all({Address(Address::Bytes{}), 0})));
}

NameRule name_rule_of(const model::SourceGroup &group, std::uint32_t index, const NetworkSet &sources)
{
	using enum NameRule::Kind;
	const model::Rule &rule = group.rules[index];
	const model::Match &match = rule.match;
	const bool opens_only_public = policy::opens_only_public(rule);
	return {.id = rule.id,
		.index = index,
		.set = NW_GRANT_SET_LOOSE,
		.kind = !has_names(match)         ? unnamed
			: !match.dns_hostname     ? hosts
			: rule.strict_dns_binding ? strict
						  : loose,
		.denies = rule.action == model::Action::deny,
		.is_audited = rule.mode == model::Mode::audit,
		.has_selectors = match.dns_hostname ? selects_packets(match) : limits_packets(match, sources),
		.covers_every_name = std::ranges::count(match.hosts, neuwerk::hosts::every_name) != 0,
		.intercepts = intercepts(rule),
		.pattern = match.dns_hostname.value_or(""),
		.only_reports = only_reports(group, rule),
		.has_tls = policy::has_tls(rule),
		.admits_nameless = !rule.strict_dns_binding || policy::admits_nameless_hello(rule),
		.opens_only_public = opens_only_public,
		.exact_names =
			opens_only_public ? policy::exact_names_of(match) : std::vector<std::string>()};
}

NameGroup name_group_of(const model::SourceGroup &group, model::GroupNumber number, bool has_packet_order)
{
	NameGroup out{group.id, number, group.mode, NetworkSet(group.sources.prefixes)};
	std::map<std::uint32_t, std::uint16_t> sets;
	for (const std::uint32_t rule : policy::strict_rules_of(group)) {
		out.by_set.push_back(NW_NO_RULE);
		sets.emplace(rule, out.by_set.size());
	}
	std::vector<std::string> patterns;
	for (const std::size_t index : policy::by_priority(group.rules)) {
		const model::Rule &written = group.rules[index];
		out.allows_by_name |= !out.last && written.action == model::Action::allow &&
				      written.has_written_names.value_or(has_names(written.match));
		if (!has_names(written.match) &&
		    (out.last || !policy::has_any_destination(written.match) || only_reports(group, written)))
			continue;
		NameRule rule = name_rule_of(group, static_cast<std::uint32_t>(index), out.sources);
		if (rule.kind == NameRule::Kind::unnamed) {
			if (!rule.has_selectors)
				out.last = Indirect(std::move(rule));
			else if (!rule.denies && !out.open)
				out.open = Indirect(std::move(rule));
			continue;
		}
		if (out.last && has_packet_order)
			break;
		const auto position = static_cast<std::uint32_t>(out.rules.size());
		if (written.strict_dns_binding) {
			rule.set = sets.at(rule.index);
			out.by_set[rule.set - 1] = position;
		}
		if (!rule.pattern.empty()) {
			patterns.push_back(rule.pattern);
			out.by_pattern.push_back(position);
		}
		out.by_index.resize(group.rules.size(), NW_NO_RULE);
		out.by_index[index] = position;
		out.rules.push_back(std::move(rule));
	}
	out.takes_any_resolver = group.takes_any_resolver;
	out.patterns = policy::NamePatterns(patterns);
	if (!out.last && group.default_action)
		out.last = Indirect(NameRule{.id = {},
					     .denies = group.default_action == model::Action::deny,
					     .is_audited = group.mode == model::Mode::audit});
	return out;
}

} // namespace

std::vector<const NameRule *> NameGroup::matches(std::string_view name,
						 std::span<const std::uint32_t> found) const
{
	std::vector<const NameRule *> covering;
	for (const std::uint32_t value :
	     std::ranges::equal_range(found, number, {}, [](std::uint32_t each) { return each >> 16; }))
		if (const std::uint32_t position = by_set[(value & 0xffff) - 1]; position != NW_NO_RULE)
			covering.push_back(&rules[position]);
	for (const std::uint32_t pattern : patterns.matches(name))
		covering.push_back(&rules[by_pattern[pattern]]);
	std::ranges::sort(covering);
	return covering;
}

NameRules::Tables::Tables(const model::Policy &policy, const Clients &clients)
    : order(policy::by_priority(policy.source_groups)),
      hosts(policy::hosts_index_of(policy, clients.private_domains)), internal(clients.internal),
      site_resolvers(clients.site_resolvers), aliases(policy.aliases), sets(clients.sets),
      private_domains(clients.private_domains), has_packet_order(policy::has_packet_order(policy)),
      allows_by_default(policy.default_policy == model::Action::allow),
      is_audited(policy.default_mode == model::Mode::audit)
{
	groups.reserve(policy.source_groups.size());
	const bool has_address_rules = policy::has_rule(policy, selects_addresses);
	for (const model::SourceGroup &written : policy.source_groups) {
		NameGroup &group = groups.emplace_back(
			name_group_of(written, model::group_number_at(groups.size()), has_packet_order));
		if (has_address_rules)
			group.address_uses = address_uses_of(written);
		by_id.emplace(group.id, group.number);
		if (!group.by_pattern.empty())
			with_patterns.push_back(group.number);
		has_names |= policy::has_name_rules(written);
		has_audit_rules |= std::ranges::any_of(group.rules, &NameRule::is_audited);
		has_denials |= std::ranges::any_of(group.rules, &NameRule::denies);
	}
	if (const std::string image = policy::tls_image_of(policy); !image.empty())
		tls_rules = inspection::Rules::of_image(image).value_or(nullptr);
	index_sources();
	index_parents(policy);
}

void NameRules::Tables::index_sources()
{
	std::vector<SourceIndex::Source> sources;
	for (std::uint32_t rank = 0; rank < order.size(); rank++) {
		groups[order[rank]].rank = rank;
		for (const Network &network : ranked(rank).sources.networks())
			sources.push_back({network, rank});
	}
	all = SourceIndex(sources);
	std::erase_if(sources, [&](const SourceIndex::Source &source) {
		const NameGroup &group = ranked(source.rank);
		return group.rules.empty() && !group.allows_by_name && !group.open && !group.last;
	});
	deciding = SourceIndex(sources);
	if (!has_packet_order || site_resolvers.networks().empty())
		return;
	for (const Network &network : internal.networks())
		sources.push_back({network, SourceIndex::none});
	for (const auto &[network, rank] : sources)
		if (open_networks.size() < open_network_limit_count &&
		    fallback(network, deciding.ranks(network)).is_allowed)
			open_networks.push_back(network);
}

void NameRules::Tables::index_parents(const model::Policy &policy)
{
	for (const model::SourceGroup &group : policy.source_groups)
		for (const model::Rule &rule : group.rules)
			for (const std::string &entry : rule.match.hosts)
				for (std::string_view zone = hosts::domain_of(hosts::parent_of(entry));
				     rule.action == model::Action::allow && !zone.empty();
				     zone = hosts::parent_of(zone))
					parent_hashes.push_back(std::hash<std::string_view>()(zone));
	std::ranges::sort(parent_hashes);
	parent_hashes.erase(std::ranges::unique(parent_hashes).begin(), parent_hashes.end());
	parent_hashes.shrink_to_fit();
}

const NameGroup *NameRules::Tables::find(model::GroupNumber group) const
{
	const std::size_t index = model::index_of_group(group);
	return index < groups.size() ? &groups[index] : nullptr;
}

Network NameRules::Tables::source_of(const Address &client) const
{
	return host_network(policy::alias_of(aliases, sets, client));
}

const NameRule *NameRules::Tables::rule_of(std::uint32_t value) const
{
	const NameGroup &group = groups[value >> 16];
	const std::uint32_t position = group.by_set[(value & 0xffff) - 1];
	return position == NW_NO_RULE ? nullptr : &group.rules[position];
}

model::GroupNumber NameRules::Tables::first_group(const Network &clients) const
{
	const std::uint32_t rank = all.first_rank(clients);
	return rank == SourceIndex::none ? NW_NO_GROUP : ranked(rank).number;
}

NameVerdict NameRules::Tables::fallback(const Network &clients, std::span<const std::uint32_t> ranks) const
{
	NameVerdict verdict{allows_by_default || is_audited, first_group(clients), NW_NO_RULE,
			    !allows_by_default};
	if (verdict.group == NW_NO_GROUP && !internal.contains(clients.address))
		return {.denies = true};
	const NameGroup *open = nullptr;
	bool allows_by_name = false;
	for (const std::uint32_t rank : ranks) {
		const NameGroup &group = ranked(rank);
		allows_by_name |= group.allows_by_name;
		open = !open && group.open ? &group : open;
		if (group.last) {
			verdict = {!group.last->denies || group.last->is_audited, group.number,
				   group.last->index, group.last->denies};
			break;
		}
	}
	return verdict.denies && open && !allows_by_name ? NameVerdict{true, open->number, open->open->index}
							 : verdict;
}

} // namespace neuwerk::names
