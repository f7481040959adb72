// Answers the questions about groups and rules that involve no name.
#include "policy/dns/tables.h"

#include "base/text.h"
#include "policy/model/private_addresses.h"

#include <algorithm>

namespace neuwerk::names {

using model::GroupNumber;

namespace {

// It wraps around at the end of the address space.
Address address_after(const Network &network)
{
	Address::Bytes bytes = network.address.bytes();
	const unsigned host_bits = network.address.bit_count() - network.length;
	unsigned carry = 1U << host_bits % 8;
	for (std::size_t at = bytes.size() - host_bits / 8; at-- > 0 && carry != 0; carry >>= 8) {
		carry += bytes.at(at);
		bytes.at(at) = static_cast<std::uint8_t>(carry);
	}
	return Address(bytes);
}

} // namespace

bool Membership::has(std::uint16_t set, const Address &address) const
{
	return !std::ranges::binary_search(public_sets, set) || !model::is_private_destination(address);
}

bool Membership::opens_address(const Address &address) const
{
	return opens_private || (opens && !model::is_private_destination(address));
}

NameRules::NameRules(const model::Policy &policy, const Clients &clients)
    : tables_(std::make_shared<const Tables>(policy, clients))
{
}

NameRules::NameRules(const model::Policy &written, const policy::CompiledPolicy &compiled)
    : NameRules(compiled.effective(written),
		Clients{.sets = compiled.classifier().sets, .private_domains = compiled.private_domains()})
{
}

GroupNumber NameRules::group_of(const Address &client) const
{
	return tables_->first_group(tables_->source_of(client));
}

std::string_view NameRules::group_name(GroupNumber group) const
{
	return tables_->find(group) ? std::string_view(tables_->find(group)->id) : "default";
}

std::string_view NameRules::rule_name(GroupNumber group, std::uint32_t rule) const
{
	const NameGroup *own = tables_->find(group);
	if (!own || rule == NW_NO_RULE)
		return {};
	for (const auto *unnamed : {&own->open, &own->last})
		if (*unnamed && (*unnamed)->index == rule)
			return (*unnamed)->id;
	const std::uint32_t position = rule < own->by_index.size() ? own->by_index[rule] : NW_NO_RULE;
	return position == NW_NO_RULE ? std::string_view() : own->rules[position].id;
}

GroupNumber NameRules::group_named(std::string_view name) const
{
	const auto found = tables_->by_id.find(name);
	return found == tables_->by_id.end() ? NW_NO_GROUP : found->second;
}

bool NameRules::holds(GroupNumber group, const Address &client) const
{
	return tables_->find(group) &&
	       tables_->find(group)->sources.contains(tables_->source_of(client).address);
}

bool NameRules::has_ipv6_sources(GroupNumber group) const
{
	return (tables_->find(group) ? tables_->find(group)->sources : tables_->internal).has_family(false);
}

bool NameRules::is_site_resolver(const Address &client) const
{
	return tables_->site_resolvers.contains(client);
}

bool NameRules::is_parent_zone(std::string_view name) const
{
	return name.empty() ||
	       std::ranges::binary_search(tables_->parent_hashes, std::hash<std::string_view>()(name));
}

// A client's group can change only where a network begins or ends.
std::vector<std::vector<GroupNumber>> NameRules::successors(const NameRules &before) const
{
	std::vector<std::vector<GroupNumber>> found(before.tables_->groups.size());
	for (const auto &tables : {tables_, before.tables_})
		for (const NameGroup &group : tables->groups)
			for (const Network &network : group.sources.networks())
				for (const Address &client : {network.address, address_after(network)})
					if (const GroupNumber then = before.group_of(client),
					    now = group_of(client);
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
	return tables_->has_names;
}

bool NameRules::has_packet_order() const
{
	return tables_->has_packet_order;
}

bool NameRules::is_like(const NameRules &other) const
{
	const auto meaning = [](const NameRule &rule) {
		return std::tie(rule.set, rule.kind, rule.denies, rule.is_audited, rule.has_selectors,
				rule.intercepts, rule.pattern, rule.only_reports, rule.opens_only_public,
				rule.admits_nameless);
	};
	// The order also decides whether a group without hostname rules resolves names.
	if (has_packet_order() != other.has_packet_order())
		return false;
	if (!has_hostname_rules() && !other.has_hostname_rules())
		return true;
	return tables_->order == other.tables_->order && tables_->hosts == other.tables_->hosts &&
	       std::ranges::equal(tables_->groups, other.tables_->groups,
				  [&](const NameGroup &a, const NameGroup &b) {
					  return a.mode == b.mode && a.sources == b.sources &&
						 a.takes_any_resolver == b.takes_any_resolver &&
						 std::ranges::equal(a.rules, b.rules, {}, meaning, meaning);
				  });
}

} // namespace neuwerk::names
