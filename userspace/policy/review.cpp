// Looks for names and patterns that do something else than their author thinks.
#include "policy/review.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/hosts/syntax/regex_entries.h"
#include "policy/compile.h"
#include "policy/model/order.h"
#include "policy/regex/regex.h"

#include <boost/unordered/unordered_flat_map.hpp>

#include <algorithm>
#include <numeric>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

namespace {

bool is_label_letter(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
	       c == '_';
}

// "example.com" also matches "exampleXcom".
bool has_bare_dot(std::string_view pattern)
{
	for (std::size_t i = 1; i + 1 < pattern.size(); i++)
		if (pattern[i] == '.' && is_label_letter(pattern[i - 1]) && is_label_letter(pattern[i + 1]))
			return true;
	return false;
}

bool is_anchored(std::string_view pattern)
{
	const bool start =
		pattern.starts_with("^") || pattern.starts_with("(^") || pattern.starts_with("(?:^");
	const bool end = (pattern.ends_with("$") && !pattern.ends_with("\\$")) || pattern.ends_with("$)");
	return start && end;
}

void review_pattern(Reading &reading, const Path &path, const std::string &pattern)
{
	if (pattern == ".*" || pattern == ".+") // everything, and visibly so
		return;
	const hosts::RegexEntries meaning = hosts::entries_of_regex(pattern);
	const bool has_example =
		!meaning.unintended.empty() && !NamePatterns({pattern}).matches(meaning.unintended).empty();
	const std::string example = has_example ? text("; for example, it matches ", meaning.unintended) : "";
	if (!is_anchored(pattern) && !meaning.is_exact)
		reading.warn(path,
			     text(quoted(pattern),
				  " is not anchored, so it also matches longer names: anchor it with ^ and $",
				  example));
	else if (has_example && !has_bare_dot(pattern))
		reading.warn(path, text(quoted(pattern), " also matches the names of other owners", example));
	if (has_bare_dot(pattern))
		reading.warn(path, text(quoted(pattern),
					" has an unescaped dot, which matches any character: write \\.",
					is_anchored(pattern) ? example : ""));
	if (std::any_of(pattern.begin(), pattern.end(),
			[](char c) { return static_cast<unsigned char>(c) >= 0x80; }))
		reading.warn(path, text(quoted(pattern), " has non-ASCII characters, which DNS queries do "
							 "not use: write the Punycode (xn--) form"));
	else if (meaning.matches_no_name)
		reading.warn(path, text(quoted(pattern), " can match no name: a name has no scheme, port, "
							 "path, space, backslash or final dot"));
}

void review_name(Reading &reading, const Path &tls, std::string_view key,
		 const std::optional<model::NameMatch> &name)
{
	if (name && name->regex)
		review_pattern(reading, {tls, key}, *name->regex);
}

void review_match(Reading &reading, const Path &path, const model::Match &match)
{
	if (match.dns_hostname)
		review_pattern(reading, {path, "dns_hostname"}, *match.dns_hostname);
	if (!match.tls)
		return;
	const Path tls(path, "tls");
	review_name(reading, tls, "sni", match.tls->sni);
	review_name(reading, tls, "server_san", match.tls->server_san);
	review_name(reading, tls, "server_cn", match.tls->server_cn);
	const auto &http = match.tls->http;
	if (!http || !http->request || !http->request->host || !http->request->host->regex)
		return;
	const Path at_http(tls, "http");
	const Path at_request(at_http, "request");
	review_pattern(reading, {at_request, "host"}, *http->request->host->regex);
}

// Explain, events and audit could not tell them apart.
void review_rule_ids(Reading &reading, const Path &rules, const model::SourceGroup &group)
{
	boost::unordered_flat_map<std::string_view, std::size_t, std::hash<std::string_view>> first;
	first.reserve(group.rules.size());
	for (std::size_t i = 0; i < group.rules.size(); i++) {
		const auto [at, is_new] = first.try_emplace(group.rules[i].id, i);
		const Path rule(rules, i);
		if (!is_new)
			reading.warn({rule, "id"}, text(quoted(group.rules[i].id), " is the name of rules[",
							at->second, "] too: events cannot tell them apart"));
	}
}

// A key that asks for a risky meaning must not seem to be in effect where it is not.
void review_permissions(Reading &reading, const Path &path, const model::Rule &rule)
{
	const bool allows = rule.action == model::Action::allow;
	if (rule.allows.in_audit && allows)
		reading.warn({path, "allow_in_audit"}, "this has no effect in an allow rule: remove it");
	for (const auto &[key, is_set] : {std::pair("allow_without_sni", rule.allows.without_sni),
					  std::pair("allow_private_answers", rule.allows.private_answers)})
		if (is_set && !(allows && (has_names(rule.match) || has_destination_sets(rule.match))))
			reading.warn({path, key}, "this applies only to an allow by hostname: remove it");
}

void review_half_closed(Reading &reading, const Path &path, const model::Rule &rule)
{
	const std::vector<Network> &to = rule.match.destinations;
	if (rule.action == model::Action::deny && std::ranges::find(to, Network()) != to.end() &&
	    are_ipv4(to))
		reading.warn({path, "match"}, "0.0.0.0/0 matches only IPv4, but this group has IPv6 sources: "
					      "add ::/0, or omit the destination");
}

void review_group(Reading &reading, const Path &path, const model::SourceGroup &group)
{
	if (group.id == "internal" || group.id == "default" || group.id == "dns-intercept")
		reading.warn({path, "id"}, text("metrics and events use ", quoted(group.id),
						" as a built-in name: choose another name"));
	const Path rules(path, "rules");
	review_rule_ids(reading, rules, group);
	const bool has_ipv6 = !are_ipv4(group.sources.prefixes);
	for (std::size_t i = 0; i < group.rules.size(); i++) {
		review_rule(reading, {rules, i}, group.rules[i]);
		if (has_ipv6)
			review_half_closed(reading, {rules, i}, group.rules[i]);
	}
}

bool overlap(const Intervals &a, const Intervals &b, std::size_t &work)
{
	for (std::size_t i = 0, k = 0; i < a.size() && k < b.size(); work++) {
		if (a[i].last < b[k].first)
			i++;
		else if (b[k].last < a[i].first)
			k++;
		else
			return true;
	}
	return false;
}

// Without a default_action a group decides only what its rules match. Who lists what is allowed may expect
// that the rest is denied there.
void review_falling_through(Reading &reading, const Path &groups, const model::Policy &policy)
{
	constexpr std::size_t work_limit = 1'000'000; // comparisons of networks; warnings end there
	std::vector<std::size_t> order(policy.source_groups.size());
	std::iota(order.begin(), order.end(), std::size_t{0});
	std::ranges::stable_sort(order, {}, [&](std::size_t i) { return policy.source_groups[i].priority; });
	const Ipv6Ranges ranges = families_of(policy, {}).source;
	std::vector<Intervals> sources;
	for (const std::size_t i : order)
		sources.push_back(ranges.intervals_of(policy.source_groups[i].sources.prefixes));
	std::size_t work = 0;
	for (std::size_t i = 0; i < order.size() && work < work_limit; i++) {
		const model::SourceGroup &group = policy.source_groups[order[i]];
		if (group.default_action || std::ranges::all_of(group.rules, model::is_internal))
			continue;
		std::size_t next = i + 1;
		while (next < order.size() && work < work_limit &&
		       !overlap(sources[i], sources[next], ++work))
			next++;
		if (next == order.size() && policy.default_policy == model::Action::deny)
			continue;
		const Path at(groups, order[i]);
		reading.warn(at,
			     text("group ", quoted(group.id),
				  " has no default_action: traffic that matches none of its rules ",
				  next == order.size() ? std::string("is allowed by default_policy")
						       : text("falls through to group ",
							      quoted(policy.source_groups[order[next]].id)),
				  "; to deny it, set default_action: deny"));
	}
}

} // namespace

void review_rule(Reading &reading, const Path &path, const model::Rule &rule)
{
	const Path match(path, "match");
	review_match(reading, match, rule.match);
	review_gateway_rule(reading, match, rule);
	review_permissions(reading, path, rule);
	if (rule.match.tls)
		review_tls_rule(reading, match, rule);
	if (!rule.match.dns_hostname || !selects_packets(rule.match) || rule.strict_dns_binding)
		return;
	const bool allows = rule.action == model::Action::allow;
	const std::vector<model::PortRange> &ports = rule.match.destination_ports;
	const bool has_one_port = ports.size() == 1 && ports[0].first == ports[0].last;
	reading.warn(match, text("dns_hostname does not limit the packets of this rule: it ",
				 allows ? "opens " : "closes ",
				 has_one_port ? text("port ", ports[0].first) : "its protocols and ports",
				 " to every address", rule.match.destinations.empty() ? "" : " that it lists",
				 allows ? ", and every port to the name" : "",
				 "; use hosts (`neuwerkctl policy upgrade`) or match_dns_binding: strict"));
}

void review_policy(const model::Policy &policy, Reading &reading)
{
	const Path top;
	const Path groups(top, "source_groups");
	for (std::size_t i = 0; i < policy.source_groups.size(); i++) {
		review_group(reading, {groups, i}, policy.source_groups[i]);
		review_quic(reading, {groups, i}, policy.source_groups[i], policy.default_policy);
	}
	review_falling_through(reading, groups, policy);
	review_gateway(reading, policy);
	review_injections(reading, policy);
}

} // namespace neuwerk::policy
