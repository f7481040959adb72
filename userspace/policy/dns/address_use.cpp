// Walks the rules of a client up to the first one that decides for every address.
//
// The address matters if a rule before that one denies some addresses, or allows some that a later rule may
// deny. In a case of doubt, it matters.
#include "policy/dns/tables.h"

#include "path/packet.h"
#include "policy/model/rule_traits.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

bool matches_tcp(const model::Match &match)
{
	return match.icmp_types.empty() && match.icmp_codes.empty() &&
	       (match.tls || !match.protocol || match.protocol == NW_PROTOCOL_TCP ||
		std::ranges::count(match.more_protocols, NW_PROTOCOL_TCP) != 0);
}

// A rule that has expired, or whose sets are empty, has only the destination 0.0.0.0/32.
AddressUse use_of(const model::Rule &rule, std::uint32_t index)
{
	const model::Match &match = rule.match;
	const bool is_whole = !has_destination_sets(match) && !match.is_internal;
	AddressUse use{.ports = match.destination_ports,
		       .hosts_rule = match.hosts.empty() ? std::nullopt : std::optional(index),
		       .may_deny = rule.mode == model::Mode::enforce &&
				   (rule.action == model::Action::deny || match.tls),
		       .is_final = !match.tls && !match.dns_hostname && match.source_ports.empty()};
	use.matches_some.fill(match.destinations.empty());
	use.matches_all.fill(match.destinations.empty() && is_whole);
	for (const Network &network : match.destinations) {
		use.matches_some.at(network.address.is_ipv4()) |= network != Network{ipv4(0), 32};
		use.matches_all.at(network.address.is_ipv4()) |= network.length == 0 && is_whole;
	}
	return use;
}

bool has_port(const AddressUse &use, std::uint16_t port)
{
	return use.ports.empty() || std::ranges::any_of(use.ports, [port](const model::PortRange &range) {
		       return range.first <= port && port <= range.last;
	       });
}

} // namespace

bool selects_addresses(const model::Rule &rule)
{
	return !rule.match.destinations.empty() || has_destination_sets(rule.match) || rule.match.is_internal;
}

// Internal rules precede all others. An internal deny changes nothing, because that is the default.
std::vector<AddressUse> address_uses_of(const model::SourceGroup &group)
{
	std::vector<std::size_t> order = policy::by_priority(group.rules);
	std::ranges::stable_partition(
		order, [&](std::size_t index) { return group.rules[index].match.is_internal; });
	std::vector<AddressUse> uses;
	for (const std::size_t index : order) {
		const model::Rule &rule = group.rules[index];
		if (!matches_tcp(rule.match) || only_reports(group, rule) ||
		    (rule.match.is_internal && rule.action == model::Action::deny))
			continue;
		if (AddressUse use = use_of(rule, static_cast<std::uint32_t>(index));
		    uses.empty() || uses.back() != use)
			uses.push_back(std::move(use));
	}
	if (group.default_action)
		uses.push_back({.may_deny = group.default_action == model::Action::deny &&
					    group.mode == model::Mode::enforce});
	return uses;
}

bool NameRules::needs_address(const Address &client, std::string_view name, std::uint16_t port) const
{
	const std::vector<std::uint32_t> found = tables_->sets.find_hosts(tables_->hosts, name);
	bool allows_some = false;
	for (const std::uint32_t rank : tables_->all.ranks(tables_->source_of(client))) {
		const NameGroup &group = tables_->ranked(rank);
		const std::vector<const NameRule *> covering = group.matches(name, found);
		for (const AddressUse &use : group.address_uses) {
			if (!has_port(use, port) || !use.matches_some.at(client.is_ipv4()) ||
			    (use.hosts_rule &&
			     std::ranges::count(covering, *use.hosts_rule, &NameRule::index) == 0))
				continue;
			const bool matches_all = use.matches_all.at(client.is_ipv4());
			if (use.may_deny && (allows_some || !matches_all))
				return true;
			if (matches_all && use.is_final)
				return false;
			allows_some |= !matches_all;
		}
	}
	return allows_some && !tables_->allows_by_default && !tables_->is_audited;
}

} // namespace neuwerk::names
