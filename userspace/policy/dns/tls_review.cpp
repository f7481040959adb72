// Compares the names in a group's TLS rules with the hostname rules, and with each other.
#include "policy/dns/tls_review.h"

#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/model/rule_traits.h"
#include "path/grant.h"

#include <algorithm>
#include <set>

namespace neuwerk::names {

namespace {

// match.tls makes no name resolve.
std::string unresolved_server_name(const NameRules::Tables &tables, const NameGroup &group,
				   const model::SourceGroup &written)
{
	const auto resolves_all = [&](const Network &clients) {
		return tables.fallback(clients, tables.deciding.ranks(clients)).is_allowed;
	};
	if (!tables.has_packet_order || !tables.with_patterns.empty() ||
	    std::ranges::any_of(group.sources.networks(), resolves_all))
		return {};
	for (const model::Rule &rule : written.rules) {
		const model::Match &match = rule.match;
		if (rule.action != model::Action::allow || !match.tls || !match.tls->sni || has_names(match))
			continue;
		for (const std::string &name : match.tls->sni->exact)
			if (hosts::find(tables.hosts, name).empty())
				return text("cannot resolve ", quoted(name),
					    " through the DNS proxy: add hosts to rule ", quoted(rule.id));
	}
	return {};
}

bool allows_undecrypted_https(const model::Rule &rule)
{
	return rule.action == model::Action::allow && !intercepts(rule) &&
	       covers_port(rule.match, NW_PORT_HTTPS);
}

// Returns the entries of `hosts`, or else the exact server names or hosts of match.tls.
std::span<const std::string> names_in(const model::Match &match)
{
	if (!match.hosts.empty() || !match.tls)
		return match.hosts;
	if (match.tls->sni)
		return match.tls->sni->exact;
	const auto &http = match.tls->http;
	return http && http->request && http->request->host ? http->request->host->exact : match.hosts;
}

// A browser sends a request over any open HTTP/2 connection whose address and certificate fit its host.
std::string shared_domain(const model::SourceGroup &written)
{
	std::map<std::string, const model::Rule *> by_domain;
	std::set<std::string_view> intercepted;
	for (const model::Rule &rule : written.rules)
		if (intercepts(rule))
			for (const std::string &name : names_in(rule.match)) {
				intercepted.insert(name);
				by_domain.emplace(hosts::registrable_domain(name), &rule);
			}
	by_domain.erase("");
	for (const model::Rule &rule : written.rules) {
		if (by_domain.empty() || !allows_undecrypted_https(rule))
			continue;
		for (const std::string &name : names_in(rule.match))
			if (const auto other = by_domain.find(hosts::registrable_domain(name));
			    other != by_domain.end() && !intercepted.contains(name))
				return text("allows ", quoted(name),
					    " without decryption, and browsers reuse such a connection for "
					    "other names of ",
					    other->first,
					    " that share its address and certificate: their requests bypass "
					    "rule ",
					    quoted(other->second->id));
	}
	return {};
}

std::string other_resolvers(const NameRules::Tables &tables, const NameGroup &group,
			    const model::SourceGroup &written)
{
	const auto guarded = std::ranges::find_if(written.rules, model::has_guards);
	if (guarded == written.rules.end() || written.takes_any_resolver ||
	    !(group.last ? !group.last->denies : tables.allows_by_default))
		return {};
	return text("resets connections to the hosts of rule ", quoted(guarded->id),
		    " at addresses that the DNS proxy has not returned: if clients use another resolver, set "
		    "any_resolver: true");
}

// An intercepting allow rule denies nothing that a later rule allows.
std::string later_allow(const model::SourceGroup &written)
{
	std::vector<hosts::Entry> entries;
	const std::vector<std::size_t> order = policy::by_priority(written.rules);
	for (std::uint32_t rank = 0; rank < order.size(); rank++)
		if (const model::Rule &rule = written.rules[order[rank]];
		    covers_port(rule.match, NW_PORT_HTTPS) &&
		    rule.match.protocol.value_or(NW_PROTOCOL_TCP) == NW_PROTOCOL_TCP &&
		    (!has_guards(rule) || rule.action == model::Action::deny)) {
			for (const std::string &entry : rule.match.hosts)
				entries.push_back({entry, rank});
			if (!has_names(rule.match) && !rule.match.tls &&
			    policy::has_any_destination(rule.match))
				entries.push_back({hosts::every_name, rank});
		}
	const std::string index = hosts::build_index(entries);
	for (std::uint32_t rank = 0; rank < order.size(); rank++) {
		const model::Rule &rule = written.rules[order[rank]];
		if (!has_guards(rule) || rule.action != model::Action::allow ||
		    !covers_port(rule.match, NW_PORT_HTTPS))
			continue;
		const auto covering = hosts::find(index, hosts::domain_of(rule.match.hosts.front()));
		const auto next = std::ranges::upper_bound(covering, rank);
		if (next != covering.end() && written.rules[order[*next]].action == model::Action::allow)
			return text(
				"allows by rule ", quoted(written.rules[order[*next]].id),
				" the requests that rule ", quoted(rule.id),
				" does not match: put an intercepting deny rule for its hosts between them");
	}
	return {};
}

} // namespace

std::vector<std::string> tls_problems(const NameRules::Tables &tables, const NameGroup &group,
				      const model::SourceGroup &written, bool has_proxy)
{
	std::vector<std::string> problems{
		has_proxy ? unresolved_server_name(tables, group, written) : "", shared_domain(written),
		has_proxy ? other_resolvers(tables, group, written) : "",
		std::ranges::any_of(written.rules, model::has_guards) ? later_allow(written) : ""};
	std::erase(problems, "");
	return problems;
}

} // namespace neuwerk::names
