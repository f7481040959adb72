// Looks for hostname rules that other rules defeat, and for restrictions that IPv6 bypasses.
#include "policy/dns/review.h"

#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "policy/dns/any_resolver.h"
#include "policy/dns/tables.h"
#include "policy/dns/tls_review.h"
#include "policy/model/rule_traits.h"
#include "path/grant.h"
#include "policy/grant_sets.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

using policy::effect::FixableWarning;

constexpr std::size_t warning_limit_count = 100, reviewed_entry_count = 64;
constexpr std::uint8_t link_length = 64; // of an IPv6 prefix

bool allows_rest(const NameRules::Tables &tables, const NameGroup &group)
{
	return group.last ? !group.last->denies : tables.allows_by_default;
}

std::string first_group_problem(const NameRules::Tables &tables, const NameGroup &group, bool has_proxy)
{
	bool is_first = false;
	for (const Network &network : group.sources.networks()) {
		const NameGroup &first = *tables.find(tables.first_group(network));
		is_first |= &first == &group;
		if (&first != &group && !first.last && !group.rules.empty())
			return text("is not asked about names, because its clients are in ", quoted(first.id),
				    " first");
		if (&first != &group || group.last || !tables.has_names)
			continue;
		for (const std::uint32_t rank : tables.deciding.ranks(network))
			if (const NameGroup &later = tables.ranked(rank);
			    &later != &group && !later.rules.empty() && later.sources != group.sources)
				return text("hides the hostname rules of ", quoted(later.id),
					    " from its clients");
	}
	const bool needs_names =
		!group.rules.empty() || (has_proxy && (group.open || allows_rest(tables, group)));
	if (is_first && needs_names && !group.allows_by_name && group.mode == model::Mode::enforce)
		return "resolves no name through the DNS proxy, because none of its rules allows one";
	return {};
}

// Whether `outer` matches all packets of `inner`, apart from their names.
bool has_wider_selectors(const model::Match &outer, const model::Match &inner)
{
	const auto is_wider = [&](auto list) {
		return (outer.*list).empty() ||
		       (!(inner.*list).empty() && std::ranges::all_of(inner.*list, [&](const auto &item) {
			       return std::ranges::count(outer.*list, item) != 0;
		       }));
	};
	using model::Match;
	return (!outer.tls || outer.tls == inner.tls) &&
	       (!outer.protocol || (inner.tls && outer.protocol == NW_PROTOCOL_TCP) ||
		(outer.protocol == inner.protocol && outer.more_protocols == inner.more_protocols)) &&
	       is_wider(&Match::destination_ports) && is_wider(&Match::source_ports) &&
	       is_wider(&Match::icmp_types) && is_wider(&Match::icmp_codes) &&
	       (outer.address_set == 0 || outer.address_set == inner.address_set) &&
	       (outer.destinations.empty() || outer.destinations == inner.destinations);
}

// A rule with sets has further parts at the end of its group. They have its id and its priority.
std::size_t written_index(const model::SourceGroup &group, std::size_t part)
{
	const auto first = std::ranges::find_if(group.rules, [&](const model::Rule &rule) {
		return rule.priority == group.rules[part].priority && rule.id == group.rules[part].id;
	});
	return static_cast<std::size_t>(first - group.rules.begin());
}

struct HiddenEntry {
	const NameRule *earlier;
	std::string words;
};

// A deny behind a wider allow is the usual mistake, so it suffices that the allow has the name. An entry is
// looked up like a name, so only a wildcard covers its wildcards.
std::optional<HiddenEntry> hidden_entry(const NameRules::Tables &tables, const NameGroup &group,
					const model::SourceGroup &written, const NameRule &rule)
{
	const model::Match &match = written.rules[rule.index].match;
	for (const std::string &entry :
	     std::span(match.hosts).first(std::min(match.hosts.size(), reviewed_entry_count))) {
		const std::string name = entry.starts_with('.') ? '*' + entry : entry;
		for (const NameRule *earlier : group.matches(name, hosts::find(tables.hosts, name))) {
			if (earlier < &rule && earlier->intercepts && !earlier->denies && !rule.denies)
				break; // A deny that follows it is meant to keep other requests from this
				       // rule.
			if (earlier >= &rule || earlier->kind != NameRule::Kind::hosts ||
			    earlier->denies == rule.denies ||
			    (sets::is_set_entry(entry) && !earlier->covers_every_name))
				continue;
			const bool is_exception =
				rule.denies && !rule.has_selectors && !rule.covers_every_name &&
				std::ranges::count(written.rules[earlier->index].match.hosts, entry) == 0;
			if (is_exception || has_wider_selectors(written.rules[earlier->index].match, match))
				return HiddenEntry{earlier, sets::is_set_entry(entry)
								    ? "the hostnames of the feeds"
								    : quoted(entry)};
		}
	}
	return {};
}

bool opens_https(const model::Rule &rule)
{
	return rule.action == model::Action::allow && !has_names(rule.match) &&
	       policy::has_any_destination(rule.match) && !rule.match.destination_ports.empty() &&
	       covers_port(rule.match, NW_PORT_HTTPS);
}

void review_hosts(const NameRules::Tables &tables, const model::Policy &policy, std::size_t index,
		  std::vector<FixableWarning> &warnings)
{
	const NameGroup &group = tables.groups[index];
	const model::SourceGroup &written = policy.source_groups[index];
	const auto path_of = [&](const NameRule &rule) {
		return policy::effect::rule_path(index, written_index(written, rule.index));
	};
	const auto warn = [&](const NameRule &rule, std::string what,
			      std::vector<policy::effect::Fix> fixes = {}) {
		if (warnings.size() < warning_limit_count)
			warnings.push_back(
				{{path_of(rule) + ".match.hosts", std::move(what)}, std::move(fixes)});
	};
	for (const NameRule &rule : group.rules) {
		const auto hidden = tables.has_denials && warnings.size() < warning_limit_count
					    ? hidden_entry(tables, group, written, rule)
					    : std::nullopt;
		if (!hidden)
			continue;
		const NameRule &earlier = *hidden->earlier;
		if (earlier.id == model::threat_rule_id) // No rule can precede it.
			warn(rule,
			     text("threat_action denies ", hidden->words, " before rule ", quoted(rule.id)));
		else
			warn(rule,
			     text("the earlier rule ", quoted(earlier.id),
				  earlier.denies ? " denies " : " allows ", hidden->words,
				  earlier.denies ? ", which overrides rule " : ": move rule ",
				  quoted(rule.id), earlier.denies ? "" : " before it"),
			     {policy::effect::move_before(path_of(rule), rule.id, path_of(earlier),
							  earlier.id)});
	}
	std::set<std::string_view> warned; // A rule with sets has several parts.
	for (const NameRule &rule : group.rules)
		if (const std::string problem =
			    group.takes_any_resolver ? wildcard_problem(written.rules[rule.index]) : "";
		    !problem.empty() && warned.insert(rule.id).second)
			warn(rule, problem);
	const auto open = std::ranges::find_if(written.rules, opens_https);
	const auto allow = std::ranges::find(group.rules, false, &NameRule::denies);
	if (open != written.rules.end() && allow != group.rules.end() && !allows_rest(tables, group) &&
	    std::ranges::none_of(group.rules, &NameRule::covers_every_name))
		warn(*allow, text("this group allows by name, so other names do not resolve for rule ",
				  quoted(open->id), ": add a rule with hosts: ['*'] and its ports"));
}

// What allows the IPv6 traffic of a host that is not in its own group; empty if nothing does.
// Only source networks with a prefix of at most `max_length` bits count.
std::string ipv6_exit(const NameRules::Tables &tables, std::uint8_t max_length)
{
	for (const std::size_t index : tables.order) {
		const NameGroup &group = tables.groups[index];
		for (const Network &network : group.sources.networks()) {
			if (network.address.is_ipv4() || network.length > max_length)
				continue;
			if (group.open || allows_rest(tables, group))
				return text("group ", quoted(group.id));
			if (group.last && network.length == 0)
				return {};
		}
	}
	return tables.allows_by_default ? "default_policy" : "";
}

bool is_restricted(const NameGroup &group)
{
	return (group.last && group.last->denies) || std::ranges::any_of(group.rules, &NameRule::denies);
}

// A host adds temporary addresses within its /64, so a longer prefix does not contain all of them.
bool covers_ipv6_link(const Network &network)
{
	return !network.address.is_ipv4() && network.length <= link_length;
}

bool covers_all_ipv6(const Network &network)
{
	return !network.address.is_ipv4() && network.length == 0;
}

FixableWarning asking_for_packet_order(std::string path, const std::string &problem)
{
	return {{std::move(path), problem + ": use hosts, or set dns_order: packet"},
		{{"Resolve names in the order of the rules",
		  {{policy::effect::Edit::Kind::set, "dns_order", "packet"}}}}};
}

} // namespace

std::vector<FixableWarning> review(const model::Policy &policy, NodeFeatures node)
{
	const bool has_name_rules = std::ranges::any_of(policy.source_groups, policy::has_name_rules);
	const bool checks_order = !policy::has_packet_order(policy) && (node.has_proxy || has_name_rules);
	const bool has_tls_rules =
		std::ranges::any_of(policy.source_groups, [](const model::SourceGroup &group) {
			return std::ranges::any_of(group.rules, policy::has_tls);
		});
	if (!checks_order && !has_tls_rules && !has_name_rules && !node.forwards_ipv6)
		return {};
	const NameRules::Tables tables(policy, {});
	const std::string exit = node.forwards_ipv6 ? ipv6_exit(tables, link_length) : "";
	const std::string exit_of_any_prefix = node.forwards_ipv6 ? ipv6_exit(tables, 0) : "";
	std::vector<FixableWarning> warnings;
	if (checks_order && tables.allows_by_default && tables.groups.empty())
		warnings.push_back(asking_for_packet_order(
			"default_policy", "the DNS proxy resolves no name for a client without a group"));
	for (std::size_t index = 0; index < tables.groups.size() && warnings.size() < warning_limit_count;
	     index++) {
		const NameGroup &group = tables.groups[index];
		const auto warn = [&](const auto &...what) {
			warnings.push_back({{policy::effect::group_path(index),
					     text("group ", quoted(group.id), ' ', what...)}});
		};
		if (const std::string problem =
			    checks_order ? first_group_problem(tables, group, node.has_proxy) : "";
		    !problem.empty())
			warnings.push_back(
				asking_for_packet_order(policy::effect::group_path(index),
							text("group ", quoted(group.id), ' ', problem)));
		if (tables.has_packet_order)
			review_hosts(tables, policy, index, warnings);
		for (const std::string &problem :
		     has_tls_rules ? tls_problems(tables, group, policy.source_groups[index], node.has_proxy)
				   : std::vector<std::string>())
			warn(problem);
		if (exit.empty() || !is_restricted(group))
			continue;
		const auto &sources = group.sources.networks();
		if (std::ranges::none_of(sources, covers_ipv6_link))
			warn("is restricted, but its hosts can leave over IPv6 through ", exit,
			     ": add their IPv6 network to its sources");
		else if (!exit_of_any_prefix.empty() && std::ranges::none_of(sources, covers_all_ipv6))
			warn("is restricted, but its hosts can leave through ", exit_of_any_prefix,
			     " if they get another IPv6 prefix: deny the sources ::/0 in a last group");
	}
	return warnings;
}

} // namespace neuwerk::names
