// Admits the queries that a resolver sends in addition to those for an allowed name.
#include "features/dns/proxy/admission.h"

#include "base/text.h"
#include "policy/hosts/hosts.h"

#include <algorithm>

namespace neuwerk::names {

Admission::Decision Admission::decide(const NameRules &rules, const Address &client, const Query &query)
{
	NameVerdict verdict = rules.evaluate(client, query.name);
	if (!verdict.denies)
		return {std::move(verdict)};
	if ((verdict.group != NW_NO_GROUP || rules.is_site_resolver(client)) &&
	    is_for_validation(rules, query))
		return {.verdict = {true, verdict.group}, .is_parent_zone = true};
	for (std::string &origin : origins_of(query.name, client))
		if (NameVerdict allowed = rules.evaluate(client, origin);
		    allowed.is_allowed && !rules.alias_denial(client, origin, query.name))
			return {std::move(allowed), std::move(origin)};
	return {std::move(verdict)};
}

std::vector<std::string> Admission::origins_of(std::string_view target, const Address &client)
{
	std::vector<std::string> origins = grants_.origins_of(target, client);
	for (std::string_view domain = hosts::parent_of(target); !domain_aliases_.empty() && !domain.empty();
	     domain = hosts::parent_of(domain))
		for (auto alias = domain_aliases_.lower_bound({std::string(domain), ""});
		     alias != domain_aliases_.end() && alias->first.first == domain; ++alias)
			if (alias->second >= grants_.now_s())
				origins.push_back(text(target.substr(0, target.size() - domain.size()),
						       alias->first.second));
	return origins;
}

void Admission::expect_targets(const DomainAlias &alias)
{
	std::int64_t &until_s = domain_aliases_[{alias.target, alias.owner}];
	until_s = std::max(until_s, grants_.now_s() + alias.ttl_s + Grants::alias_grace_s);
	if (domain_aliases_.size() > domain_alias_limit_count)
		domain_aliases_.erase(std::ranges::min_element(domain_aliases_, {},
							       [](const auto &each) { return each.second; }));
}

// Only known names qualify, so these queries carry no data out. systemd-resolved asks for SOA records to
// find a zone, and BIND for the NS records of the root.
bool Admission::is_for_validation(const NameRules &rules, const Query &query) const
{
	if (query.type != type::ds && query.type != type::dnskey &&
	    !(query.wants_dnssec && (query.type == type::soa || query.type == type::ns)))
		return false;
	const std::size_t hash = std::hash<std::string_view>()(query.name);
	return rules.is_parent_zone(query.name) || zones_.contains(hash) || older_zones_.contains(hash);
}

void Admission::expect_validation(std::string_view name)
{
	if (zones_.size() >= zone_limit_count)
		older_zones_ = std::exchange(zones_, {});
	do
		name = hosts::parent_of(name);
	while (zones_.insert(std::hash<std::string_view>()(name)).second);
}

} // namespace neuwerk::names
