// Admits the queries that a resolver sends in addition to those for an allowed name.
#include "names/admission.h"

#include "hosts/hosts.h"

namespace neuwerk::names {

Admission::Decision Admission::decide(const NameRules &rules, const Address &client, const Query &query)
{
	NameVerdict verdict = rules.evaluate(client, query.name);
	if (!verdict.denies)
		return {std::move(verdict)};
	if ((verdict.group != NW_NO_GROUP || rules.is_site_resolver(client)) &&
	    is_for_validation(rules, query))
		return {.verdict = {true, verdict.group}, .is_parent_zone = true};
	for (std::string &origin : grants_.origins_of(query.name, client))
		if (NameVerdict allowed = rules.evaluate(client, origin);
		    allowed.is_allowed && !rules.alias_denial(client, origin, query.name))
			return {std::move(allowed), std::move(origin)};
	return {std::move(verdict)};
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
