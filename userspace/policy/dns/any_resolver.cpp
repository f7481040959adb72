// Collects the exact names of the rules that match traffic without a server name.
#include "policy/dns/any_resolver.h"

#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/dns/tables.h"
#include "policy/model/rule_traits.h"
#include "path/grant.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

bool is_web_port(std::uint16_t port)
{
	constexpr std::uint16_t http_port = 80;
	return port == http_port || port == NW_PORT_HTTPS;
}

bool matches_only_tls(const model::Match &match)
{
	return match.tls && !model::matches_any_protocol(*match.tls);
}

// A rule for TCP and UDP on port 443 is a web rule, because QUIC clients fall back to TCP.
bool matches_nameless_traffic(const model::Match &match)
{
	const bool has_tcp = match.protocol.value_or(NW_PROTOCOL_TCP) == NW_PROTOCOL_TCP ||
			     std::ranges::count(match.more_protocols, NW_PROTOCOL_TCP) != 0;
	const auto is_web = [](const model::PortRange &ports) {
		return ports.first == ports.last && is_web_port(ports.first);
	};
	return !matches_only_tls(match) && (!has_tcp || match.destination_ports.empty() ||
					    !std::ranges::all_of(match.destination_ports, is_web));
}

bool is_wildcard(std::string_view entry)
{
	return entry.starts_with('.') || entry.contains('*');
}

bool is_enforced_deny(const NameRule &rule)
{
	return rule.denies && !rule.is_audited;
}

class PrefetchCollector {
public:
	PrefetchCollector(const model::Policy &policy, const NameRules &rules, const PrefetchOptions &options)
	    : policy_(policy), rules_(rules), tables_(rules.tables()), options_(options)
	{
	}

	// Allow rules come first, so that a long deny list does not take their share of the limit.
	PrefetchList run()
	{
		for (const bool denies : {false, true})
			for (const NameGroup &group : tables_.groups)
				if (group.takes_any_resolver)
					add_group(group, denies);
		list_.opened_rules.assign(opened_.begin(), opened_.end());
		list_.denying_rules.assign(denying_.begin(), denying_.end());
		return std::move(list_);
	}

private:
	struct Families {
		bool ipv4, ipv6;
	};

	[[nodiscard]] Families families_for(const NameGroup &group, const NameRule &rule) const
	{
		const model::Match &match =
			policy_.source_groups[model::index_of_group(group.number)].rules[rule.index].match;
		const bool is_nameless =
			rule.kind == NameRule::Kind::loose || matches_nameless_traffic(match);
		return {is_nameless && group.sources.has_family(true),
			is_nameless && group.sources.has_family(false) && options_.forwards_ipv6};
	}

	// The names of a feed are not resolved for a deny rule: the queries would reach their owners.
	void add_group(const NameGroup &group, bool denies)
	{
		const model::SourceGroup &written =
			policy_.source_groups[model::index_of_group(group.number)];
		find_closing_groups(group);
		for (const NameRule &rule : group.rules) {
			const Families families = families_for(group, rule);
			if (rule.denies != denies || rule.only_reports || !(families.ipv4 || families.ipv6))
				continue;
			const auto add = [&](std::string_view entry) {
				return add_entry(group, entry, families);
			};
			for (const std::string &entry : written.rules[rule.index].match.hosts)
				if (!sets::is_set_entry(entry))
					add(entry);
				else if (!denies)
					options_.for_each_in_set(entry, add);
		}
	}

	// A deny of every name, or by a pattern, sees only the addresses that its own group has recorded.
	void find_closing_groups(const NameGroup &group)
	{
		const auto needs_own_record = [](const NameRule &rule) {
			return is_enforced_deny(rule) && (rule.covers_every_name || !rule.pattern.empty());
		};
		closing_groups_.clear();
		for (std::uint32_t rank = 0; rank < group.rank; rank++)
			if (const NameGroup &earlier = tables_.ranked(rank);
			    std::ranges::any_of(earlier.rules, needs_own_record) &&
			    earlier.sources.overlaps(group.sources))
				closing_groups_.push_back(earlier.number);
	}

	// `.example.com` includes the exact name example.com. Returns false at the limit.
	bool add_entry(const NameGroup &group, std::string_view entry, Families families)
	{
		const std::string_view name = entry.substr(entry.starts_with('.') ? 1 : 0);
		if (is_wildcard(name))
			return true;
		auto known = list_.names.find(name);
		if (known == list_.names.end() ||
		    std::ranges::count(known->second.groups, group.number) == 0) {
			list_.is_cut |= count_ >= PrefetchList::limit_count;
			if (list_.is_cut)
				return false;
			if (!note_rules(group, name))
				return true;
			known = list_.names.try_emplace(std::string(name)).first;
			add_groups(known->second.groups, group.number, name);
		}
		known->second.needs_ipv4 |= families.ipv4;
		known->second.needs_ipv6 |= families.ipv6;
		return true;
	}

	void add_groups(std::vector<model::GroupNumber> &groups, model::GroupNumber own,
			std::string_view name)
	{
		const std::size_t before = groups.size();
		groups.push_back(own);
		for (const model::GroupNumber other : closing_groups_)
			if (const Membership found = rules_.membership(other, name).value_or(Membership());
			    !found.opens && !found.sets.empty() && std::ranges::count(groups, other) == 0)
				groups.push_back(other);
		count_ += groups.size() - before;
	}

	// An address counts for every rule that covers its name, also by a wildcard. Returns false if there
	// is none, as for an exception of a feed.
	bool note_rules(const NameGroup &group, std::string_view name)
	{
		const auto covering = group.matches(name, tables_.sets.find_hosts(tables_.hosts, name));
		for (const NameRule *rule : covering) {
			if (const Families families = families_for(group, *rule);
			    (families.ipv4 || families.ipv6) && !rule->only_reports)
				(is_enforced_deny(*rule) ? denying_ : opened_)
					.insert(text(group.id, '/', rule->id));
			if (is_enforced_deny(*rule) && !rule->has_selectors)
				break;
		}
		return !covering.empty();
	}

	const model::Policy &policy_;
	const NameRules &rules_;
	const NameRules::Tables &tables_;
	const PrefetchOptions &options_;
	PrefetchList list_;
	std::size_t count_ = 0;
	std::set<std::string> opened_, denying_;
	std::vector<model::GroupNumber> closing_groups_; // of the current group
};

} // namespace

PrefetchList prefetch_list_of(const model::Policy &policy, const NameRules &rules,
			      const PrefetchOptions &options)
{
	return PrefetchCollector(policy, rules, options).run();
}

// A deny rule without ports is the usual block list, which is meant for the web.
std::string wildcard_problem(const model::Rule &rule)
{
	const model::Match &match = rule.match;
	const auto wildcard = std::ranges::find_if(match.hosts, is_wildcard);
	const bool denies = rule.action == model::Action::deny;
	if (wildcard == match.hosts.end() || !matches_nameless_traffic(match) ||
	    (denies && !match.protocol && match.destination_ports.empty()))
		return {};
	return text("with any_resolver, the wildcard ", quoted(*wildcard), " of rule ", quoted(rule.id),
		    denies ? " denies" : " allows",
		    " only connections that show their name in TLS or HTTP: list exact names for other "
		    "protocols, such as SSH or NTP",
		    match.destination_ports.empty() && !match.protocol ? ", or set dst_ports: [80, 443]"
								       : "");
}

bool may_allow_traffic(const NameRules &rules)
{
	const NameRules::Tables &tables = rules.tables();
	return !tables.groups.empty() || tables.allows_by_default || tables.is_audited;
}

bool has_any_resolver(const NameRules &rules, const Address &client)
{
	const NameRules::Tables &tables = rules.tables();
	for (const std::uint32_t rank : tables.all.ranks(tables.source_of(client)))
		if (const NameGroup &group = tables.ranked(rank); group.takes_any_resolver || group.last)
			return group.takes_any_resolver;
	return false;
}

bool is_web_traffic(const model::Packet &packet)
{
	return packet.protocol == NW_PROTOCOL_TCP && is_web_port(packet.destination_port);
}

} // namespace neuwerk::names
