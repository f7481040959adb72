// From groups and rules to one ordered list of entries.
//
// Order (spec/dataplane §2.2, §2.4):
//   0. with IPv6, what no packet is: addresses of two families, ICMP of the other one
//   1. a source that is neither in a group nor internal: dropped_external_source
//   2. DNS to the proxy: passed_to_kernel
//   3. a destination that is internal: the rules with match.internal, then dropped_east_west
//   4. redirected DNS: passed_to_kernel; DNS to a target elsewhere passes; closed resolvers are dropped
//   5. each group by priority: its rules by priority, its grants, then its default_action if it has one.
//      The entry of a rule that only reports matches nothing, except in the audit-only pass.
//   6. ESP and GRE, if any rule names one: dropped_protocol
//   7. default_policy
#include "policy/compile.h"

#include "abi/verdict.h"
#include "base/address.h"
#include "base/networks.h"
#include "path/grant.h"
#include "policy/classifier/services.h"
#include "policy/grant_sets.h"
#include "policy/hosts/hosts.h"
#include "policy/model/rule_traits.h"

#include <boost/unordered/unordered_flat_map.hpp>

#include <algorithm>

namespace neuwerk::policy {

namespace {

constexpr std::uint64_t units_per_interval = 16;
constexpr std::uint16_t port_of_dot = 853; // and of DNS over QUIC

// Numbers the different sets of one field.
class Numbering {
public:
	Numbering(std::vector<Intervals> &sets, std::uint32_t max) : sets_(sets), full_{{0, max}}
	{
		number_of(full_);
	}

	std::uint32_t number_of(const Intervals &intervals)
	{
		if (const auto known = numbers_.find(key_of(intervals)); known != numbers_.end())
			return known->second;
		const auto number = static_cast<std::uint32_t>(sets_.size());
		numbers_.emplace(key_of(sets_.emplace_back(intervals)), number);
		return number;
	}

	// An empty selector of the document constrains nothing.
	std::uint32_t number_of_selector(const Intervals &intervals)
	{
		return number_of(intervals.empty() ? full_ : intervals);
	}

private:
	static std::string_view key_of(const Intervals &set)
	{
		return {reinterpret_cast<const char *>(set.data()), std::span(set).size_bytes()};
	}

	std::vector<Intervals> &sets_;
	Intervals full_;
	// The keys point into the sets, whose content stays in place when `sets_` grows.
	boost::unordered_flat_map<std::string_view, std::uint32_t, std::hash<std::string_view>> numbers_;
};

std::vector<Network> hosts_of(const std::vector<Address> &addresses)
{
	std::vector<Network> hosts;
	for (const Address &address : addresses)
		hosts.push_back({address, address.bit_count()});
	return hosts;
}

// Those that may send.
std::vector<Network> sources_of(const model::Policy &policy, const Surroundings &surroundings)
{
	std::vector<Network> all = surroundings.internal;
	for (const model::SourceGroup &group : policy.source_groups)
		all.insert(all.end(), group.sources.prefixes.begin(), group.sources.prefixes.end());
	return all;
}

nw_decision decide(model::Action action, model::Mode mode, nw_verdict deny, model::Decider decider)
{
	nw_decision decision{};
	const bool denies = action == model::Action::deny;
	const bool drops = denies && mode == model::Mode::enforce;
	decision.verdict = static_cast<std::uint8_t>(drops ? deny : NW_VERDICT_forwarded_in_xdp);
	decision.flags = denies ? NW_DECISION_RAW_DENY : 0;
	decision.group = decider.group_word();
	decision.rule = decider.rule_word();
	decision.audit_group = NW_NO_GROUP;
	decision.audit_rule = NW_NO_RULE;
	return decision;
}

bool enforces_denial(const model::SourceGroup &group)
{
	return (group.default_action == model::Action::deny && group.mode == model::Mode::enforce) ||
	       std::ranges::any_of(group.rules, [](const model::Rule &rule) {
		       return rule.mode == model::Mode::enforce &&
			      (rule.action == model::Action::deny || rule.match.tls);
	       });
}

class Flattener {
public:
	Flattener(const Surroundings &surroundings, const Families &families, Work &work)
	    : surroundings_(surroundings), families_(families), work_(work)
	{
	}

	Entries run(const model::Policy &policy)
	{
		has_tunnels_ = has_rule(policy, model::names_tunnel);
		passes_everything_ = (policy.default_policy == model::Action::allow ||
				      policy.default_mode == model::Mode::audit) &&
				     std::ranges::none_of(policy.source_groups, enforces_denial);
		if (!families_.source.empty())
			add_impossible();
		add_direction(policy);
		add_other_resolvers();
		for (const std::size_t group : by_priority(policy.source_groups))
			add_group(policy.source_groups[group], model::group_number_at(group));
		if (has_tunnels_) {
			add_drop(full_set, full_set, NW_VERDICT_dropped_protocol);
			out_.entries.back().set[NW_FIELD_SERVICE] = services_.number_of(tunnel_services);
		}
		add_default(policy);
		for (const auto &[set, clients, alias] : policy.aliases)
			out_.aliases.push_back(
				{set, families_.source.intervals_of({clients}),
				 families_.source.intervals_of({host_network(alias)}).front().first});
		return std::move(out_);
	}

private:
	Entry &add(std::uint32_t source, std::uint32_t destination, std::uint32_t service,
		   std::uint32_t source_port, const nw_decision &decision)
	{
		out_.entries.push_back({{source, destination, service, source_port},
					decision,
					false,
					false,
					model::Decider::of(decision).group});
		return out_.entries.back();
	}

	std::uint32_t number(Numbering &field, const Intervals &set, model::GroupNumber group)
	{
		work_.charge(group, set.size() * units_per_interval);
		return field.number_of(set);
	}

	// Neither pass of the evaluation sees a packet that these drop.
	void add_drop(std::uint32_t source, std::uint32_t destination, nw_verdict verdict)
	{
		nw_decision decision =
			decide(model::Action::deny, model::Mode::enforce, verdict, {NW_NO_GROUP, NW_NO_RULE});
		decision.flags = 0;
		add(source, destination, full_set, full_set, decision).in_audit_pass = true;
	}

	// So that no comparison finds such a packet, and no rule counts as reached by one.
	void add_impossible()
	{
		const std::uint32_t from_ipv6 = sources_.number_of(ipv6_numbers),
				    icmp = NW_PROTOCOL_ICMP << 16;
		add_drop(sources_.number_of(ipv4_numbers), destinations_.number_of(ipv6_numbers),
			 NW_VERDICT_dropped_martian);
		add_drop(from_ipv6, destinations_.number_of(ipv4_numbers), NW_VERDICT_dropped_martian);
		add_drop(from_ipv6, full_set, NW_VERDICT_dropped_protocol);
		out_.entries.back().set[NW_FIELD_SERVICE] = services_.number_of({{icmp, icmp | 0xffff}});
	}

	// TCP and UDP to one port, before any group.
	void add_resolvers(const std::vector<Network> &addresses, std::uint32_t port, nw_verdict verdict)
	{
		const Intervals servers = families_.destination.intervals_of(addresses);
		if (servers.empty())
			return;
		const std::uint32_t tcp = NW_PROTOCOL_TCP << 16 | port, udp = NW_PROTOCOL_UDP << 16 | port;
		add_drop(full_set, number(destinations_, servers, NW_NO_GROUP), verdict);
		out_.entries.back().set[NW_FIELD_SERVICE] = services_.number_of({{tcp, tcp}, {udp, udp}});
		if (verdict != NW_VERDICT_dropped_other_resolver)
			out_.entries.back().decision.group = NW_TARGET_GROUP;
	}

	void add_other_resolvers()
	{
		const Resolvers &resolvers = surroundings_.resolvers;
		const std::vector<Network> all = {Network(), {Address(Address::Bytes{}), 0}};
		if (resolvers.redirects_dns) {
			add_resolvers(all, NW_PORT_DNS, NW_VERDICT_passed_to_kernel);
			out_.entries.back().set[NW_FIELD_SOURCE] = sources_.number_of(
				complement(families_.source.intervals_of(hosts_of(resolvers.not_redirected)),
					   field_max[NW_FIELD_SOURCE]));
		}
		add_resolvers(hosts_of(resolvers.forwarded), NW_PORT_DNS, NW_VERDICT_forwarded_in_xdp);
		if (resolvers.closes_dns)
			add_resolvers(all, NW_PORT_DNS, NW_VERDICT_dropped_other_resolver);
		if (resolvers.closes_dot)
			add_resolvers(all, port_of_dot, NW_VERDICT_dropped_other_resolver);
		add_resolvers(resolvers.closed_doh, NW_PORT_HTTPS, NW_VERDICT_dropped_other_resolver);
	}

	void add_direction(const model::Policy &policy)
	{
		const Intervals external =
			complement(families_.source.intervals_of(sources_of(policy, surroundings_)),
				   field_max[NW_FIELD_SOURCE]);
		if (!external.empty())
			add_drop(number(sources_, external, NW_NO_GROUP), full_set,
				 NW_VERDICT_dropped_external_source);
		add_resolvers(hosts_of(surroundings_.resolvers.own), NW_PORT_DNS,
			      NW_VERDICT_passed_to_kernel);
		if (internal_.empty())
			return;
		if (has_rule(policy, model::is_internal))
			for (const std::size_t group : by_priority(policy.source_groups))
				add_internal_rules(policy.source_groups[group],
						   model::group_number_at(group));
		add_drop(full_set, number(destinations_, internal_, NW_NO_GROUP),
			 NW_VERDICT_dropped_east_west);
	}

	// A deny in audit mode is left out: it must neither drop this traffic nor open it.
	void add_internal_rules(const model::SourceGroup &group, model::GroupNumber index)
	{
		const Intervals members = families_.source.intervals_of(group.sources.prefixes);
		if (members.empty())
			return;
		const std::uint32_t source = number(sources_, members, index);
		for (const std::size_t place : by_priority(group.rules))
			if (const model::Rule &rule = group.rules[place];
			    is_internal(rule) && !work_.is_spent() &&
			    (rule.action == model::Action::allow || rule.mode == model::Mode::enforce))
				add_rule(group, source, {index, static_cast<std::uint32_t>(place)}, 0);
	}

	// A group with any_resolver learns its names from audited connections, so the poller reads them.
	static void read_names_if_audited(nw_decision &decision)
	{
		if (decision.flags & NW_DECISION_RAW_DENY && decision.verdict == NW_VERDICT_forwarded_in_xdp)
			decision.flags |= NW_DECISION_CHECKS_NAME;
	}

	void add_default(const model::Policy &policy)
	{
		const nw_decision decision = decide(policy.default_policy, policy.default_mode,
						    NW_VERDICT_denied_by_default, {NW_NO_GROUP, NW_NO_RULE});
		for (const model::SourceGroup &group : policy.source_groups) {
			if (!group.takes_any_resolver || policy.default_mode != model::Mode::audit)
				continue;
			if (const Intervals members = families_.source.intervals_of(group.sources.prefixes);
			    !members.empty())
				read_names_if_audited(add(number(sources_, members, NW_NO_GROUP), full_set,
							  full_set, full_set, decision)
							      .decision);
		}
		add(full_set, full_set, full_set, full_set, decision);
	}

	// The services that a default or a grant may allow.
	std::uint32_t ordinary_services()
	{
		return has_tunnels_ ? services_.number_of(not_tunnels_) : full_set;
	}

	void add_group(const model::SourceGroup &group, model::GroupNumber index)
	{
		const Intervals members = families_.source.intervals_of(group.sources.prefixes);
		if (members.empty()) // Its sets are empty.
			return;
		const std::uint32_t source = number(sources_, members, index);
		const bool passes_everything =
			!enforces_denial(group) && (group.default_action || passes_everything_);
		std::uint16_t set = 0; // counts as strict_rules_of() orders
		const auto add_numbered = [&](std::size_t rule) {
			const model::Rule &each = group.rules[rule];
			const std::size_t count = out_.entries.size();
			add_rule(group, source, {index, static_cast<std::uint32_t>(rule)},
				 has_grant_set(each) ? ++set : 0);
			if (group.takes_any_resolver && out_.entries.size() > count &&
			    each.action == model::Action::allow && !each.match.hosts.empty())
				out_.entries.back().decision.flags |=
					NW_DECISION_ANY_RESOLVER | NW_DECISION_CHECKS_NAME;
			if (group.takes_any_resolver && out_.entries.size() > count && !has_grant_set(each) &&
			    !has_names(each.match) && has_any_destination(each.match))
				read_names_if_audited(out_.entries.back().decision);
			set += has_guards(each) ? 1 : 0;
			if (has_guards(each) && out_.entries.size() > count)
				add_guards(each, group, passes_everything);
		};
		for (const std::size_t rule : by_priority(group.rules)) {
			if (work_.is_spent())
				return;
			if (selects_packets(group.rules[rule].match) && !is_internal(group.rules[rule]))
				add_numbered(rule);
		}
		for (const std::uint32_t rule : strict_rules_of(group))
			if (!selects_packets(group.rules[rule].match))
				add_numbered(rule);
		if (std::ranges::any_of(group.rules, [](const model::Rule &rule) {
			    return rule.match.dns_hostname.has_value();
		    }))
			need_grant(add(source, full_set, ordinary_services(), full_set,
				       decide(model::Action::allow, model::Mode::enforce, {},
					      {index, NW_GRANT_RULE})),
				   NW_GRANT_SET_LOOSE);
		const bool drops =
			group.default_action == model::Action::deny && group.mode == model::Mode::enforce;
		if (group.default_action)
			add(source, full_set, drops ? full_set : ordinary_services(), full_set,
			    decide(*group.default_action, group.mode, NW_VERDICT_denied_by_group,
				   {index, NW_NO_RULE}));
		if (group.default_action && group.takes_any_resolver)
			read_names_if_audited(out_.entries.back().decision);
	}

	// Follows the entry of the rule. An audited guard allows what it matches, so an audited rule gets
	// guards only in a group that passes everything.
	void add_guards(const model::Rule &rule, const model::SourceGroup &group, bool passes_everything)
	{
		const bool needs_grant =
			surroundings_.resolvers.checks_server_names && !group.takes_any_resolver &&
			!(denies_hosts(rule) && std::ranges::count(rule.match.hosts, hosts::every_name));
		Entry guard = out_.entries.back();
		if (needs_grant) // Connections to other addresses stay out of the proxy.
			out_.entries.back().decision.flags |= NW_DECISION_CHECKS_NAME;
		if (rule.mode == model::Mode::audit && !passes_everything)
			return;
		const std::uint16_t set = guard.decision.grant_set;
		guard.decision = decide(model::Action::deny, rule.mode, NW_VERDICT_denied_by_rule,
					model::Decider::of(guard.decision));
		guard.decision.flags |= NW_DECISION_DENIES_NAME;
		if (surroundings_.resolvers.checks_server_names)
			guard.decision.flags |= NW_DECISION_NEEDS_PROXY;
		need_grant(guard, set);
		if (constexpr std::uint32_t quic = NW_PROTOCOL_UDP << 16 | NW_PORT_HTTPS;
		    covers_port(rule.match, NW_PORT_HTTPS))
			out_.entries.emplace_back(guard).set[NW_FIELD_SERVICE] =
				services_.number_of({{quic, quic}});
		guard.decision.grant_set++;
		if (needs_grant)
			out_.entries.push_back(guard);
	}

	void need_grant(Entry &entry, std::uint16_t set) const
	{
		entry.decision.grant_set = set;
		if (surroundings_.resolvers.checks_server_names)
			entry.decision.flags |= NW_DECISION_CHECKS_NAME;
	}

	// A deny by name needs no grant, so it applies to a server name at any address.
	static void need_inspection(Entry &entry, const model::Rule &rule, std::uint16_t set)
	{
		entry.decision.grant_set = set;
		entry.decision.flags |= NW_DECISION_HAS_TLS;
		entry.has_empty_tls = matches_any_protocol(*rule.match.tls);
		if (rule.match.tls->mode == model::TlsMode::intercept)
			entry.decision.flags |= NW_DECISION_NEEDS_PROXY;
		if (rule.strict_dns_binding && !denies_hosts(rule))
			entry.decision.flags |= NW_DECISION_CHECKS_NAME;
	}

	void add_rule(const model::SourceGroup &owner, std::uint32_t source, model::Decider decider,
		      std::uint16_t grant_set)
	{
		const model::GroupNumber group = decider.group;
		const model::Rule &rule = owner.rules[decider.rule];
		Intervals services = services_of(rule.match);
		if (has_tunnels_ && !decides_tunnels(rule))
			services = intersection(services, not_tunnels_);
		if (services.empty()) // contradicts itself, such as ICMP types with a port: matches nothing
			return;
		Intervals destinations = families_.destination.intervals_of(rule.match.destinations);
		if (is_internal(rule))
			destinations = rule.match.destinations.empty()
					       ? internal_
					       : intersection(destinations, internal_);
		if (destinations.empty() &&
		    !rule.match.destinations.empty()) // none that a packet here can have
			return;
		const Intervals source_ports = intervals_of(rule.match.source_ports);
		work_.charge(group, (services.size() + destinations.size() + source_ports.size()) *
					    units_per_interval);
		Entry &entry =
			add(source, destinations_.number_of_selector(destinations),
			    services_.number_of(services), source_ports_.number_of_selector(source_ports),
			    decide(rule.action, rule.mode, NW_VERDICT_denied_by_rule, decider));
		if (only_reports(owner, rule)) { // as nw_only_reports() expects it
			entry.decision.verdict = NW_VERDICT_denied_by_rule;
			entry.decision.flags = 0;
		}
		entry.address_set = rule.match.address_set;
		entry.is_audited = rule.mode == model::Mode::audit;
		if (denies_hosts(rule))
			entry.decision.flags |= NW_DECISION_DENIES_NAME;
		if (rule.match.tls)
			return need_inspection(entry, rule, grant_set);
		if (!rule.match.hosts.empty() && surroundings_.resolvers.checks_server_names)
			entry.decision.flags |= NW_DECISION_NEEDS_PROXY;
		if (grant_set != 0) // the second pass asks for no grant
			return need_grant(entry, grant_set);
		entry.in_audit_pass = entry.is_audited;
		entry.audit_denies = entry.in_audit_pass && rule.action == model::Action::deny;
		out_.has_audit_rules |= entry.in_audit_pass;
	}

	const Surroundings &surroundings_;
	const Families &families_;
	Work &work_;
	const Intervals internal_ = families_.destination.intervals_of(surroundings_.internal);
	const Intervals not_tunnels_ = complement(tunnel_services, field_max[NW_FIELD_SERVICE]);
	bool has_tunnels_ = false, passes_everything_ = false;
	Entries out_;
	Numbering sources_{out_.sets[NW_FIELD_SOURCE], field_max[NW_FIELD_SOURCE]};
	Numbering destinations_{out_.sets[NW_FIELD_DESTINATION], field_max[NW_FIELD_DESTINATION]};
	Numbering services_{out_.sets[NW_FIELD_SERVICE], field_max[NW_FIELD_SERVICE]};
	Numbering source_ports_{out_.sets[NW_FIELD_SOURCE_PORT], field_max[NW_FIELD_SOURCE_PORT]};
};

} // namespace

Entries flatten(const model::Policy &policy, const Surroundings &surroundings, const Families &families,
		Work &work)
{
	return Flattener(surroundings, families, work).run(policy);
}

Families families_of(const model::Policy &policy, const Surroundings &surroundings)
{
	std::vector<Network> sources = sources_of(policy, surroundings);
	if (are_ipv4(sources))
		return {};
	std::ranges::copy(hosts_of(surroundings.resolvers.not_redirected), std::back_inserter(sources));
	for (const model::SourceAlias &each : policy.aliases)
		sources.insert(sources.end(), {each.clients, host_network(each.alias)});
	std::vector<Network> destinations = surroundings.internal;
	std::ranges::copy(hosts_of(surroundings.resolvers.own), std::back_inserter(destinations));
	std::ranges::copy(surroundings.resolvers.closed_doh, std::back_inserter(destinations));
	for (const model::SourceGroup &group : policy.source_groups)
		for (const model::Rule &rule : group.rules)
			std::ranges::copy(rule.match.destinations, std::back_inserter(destinations));
	return {Ipv6Ranges(sources), Ipv6Ranges(destinations)};
}

} // namespace neuwerk::policy
