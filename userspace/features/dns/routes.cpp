// Serves the resolved names, the grants, and the explanation of a DNS query.
#include "features/dns/views.h"

#include "api/http/routes.h"
#include "base/address.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "policy/hosts/syntax/entry.h"

#include <boost/json.hpp>

#include <set>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

constexpr std::uint64_t grant_limit_default = 10'000, grant_limit_max = 1'000'000,
			explained_limit_count = 100;

// clang-format off
constexpr api::Schema cache_schema{"DnsCache", R"({"type": "object", "properties": {
"entries": {"type": "array", "items": {"type": "object", "properties": {
"hostname": {"type": "string"}, "ips": {"type": "array", "items": {"type": "string"}},
"last_seen": {"type": "integer", "description": "Unix time"},
"ttl": {"type": "integer", "description": "seconds that are left"}, "groups": {"type": "array", "items": {"type": "string"}}
}, "optional": ["ttl", "groups"]}}}})"};
constexpr api::Schema grant_schema{"DnsGrant", R"({"type": "object", "properties": {
"hostname": {"type": "string"}, "address": {"type": "string"}, "source_group": {"type": "string"},
"answered_at": {"type": "string", "format": "date-time"}, "until": {"type": "string", "format": "date-time"},
"in_use": {"type": "boolean", "description": "a flow holds it, so until moves on"}}})"};
constexpr api::Schema grants_schema{"DnsGrants", R"({"type": "object", "properties": {
"grants": {"type": "array", "items": {"$ref": "#/components/schemas/DnsGrant"}}, "total": {"type": "integer"}}})"};
constexpr api::Schema explanation_schema{"DnsExplanation", R"({"type": "object", "properties": {
"hostname": {"type": "string"}, "allowed": {"type": "boolean"}, "audited": {"type": "boolean"}, "why": {"type": "string"},
"source_group": {"type": "string"}, "rule": {"type": "string"}, "generation": {"type": "integer"},
"served": {"type": "boolean", "description": "this node has a DNS proxy"},
"response": {"type": "string", "description": "the response code that the client gets; empty without a proxy"},
"addresses": {"type": "array", "items": {"type": "string"}}, "aliases": {"type": "array", "items": {"type": "string"}},
"grants": {"type": "array", "items": {"$ref": "#/components/schemas/DnsGrant"}}, "total": {"type": "integer"}
}, "optional": ["response", "addresses", "aliases"]})"};
// clang-format on

Result<GrantFilter> name_filter(const api::Call &call)
{
	GrantFilter filter{.limit = grant_limit_default};
	const auto read = [&](const char *key, auto &out, const auto &parse) -> Result<> {
		const std::string written = call.query_value(key).value_or("");
		if (written.empty())
			return {};
		return parse(written)
			.transform([&](const auto &value) { out = value; })
			.transform_error([&](const Error &error) {
				return Error{ErrorKind::invalid_argument, text(key, ": ", error.what)};
			});
	};
	const auto parse_limit = [](const std::string &written) {
		return parse_number(written, grant_limit_max);
	};
	NW_TRY(read("name", filter.name, hosts::parse_name));
	NW_TRY(read("ip", filter.address, parse_address));
	NW_TRY(read("client", filter.client, parse_address));
	NW_TRY(read("limit", filter.limit, parse_limit));
	return filter;
}

json::object list_json(const GrantList &list)
{
	return {{"grants", grants_to_json(list.grants)}, {"total", list.total}};
}

std::string cache_json(const NameLookup &lookup, std::int64_t now_s)
{
	struct Entry {
		std::set<Address> addresses;
		std::set<std::string> groups;
		std::int64_t answered_s = INT64_MIN, ttl_end_s = INT64_MIN;
	};
	std::map<std::string, Entry> by_name;
	for (names::Grant &grant : lookup.grants({.must_open = false}).grants) {
		Entry &entry = by_name[std::move(grant.name)];
		entry.addresses.insert(grant.address);
		entry.groups.insert(std::move(grant.group));
		entry.answered_s = std::max(entry.answered_s, grant.answered_s);
		entry.ttl_end_s = std::max(entry.ttl_end_s, grant.ttl_end_s);
	}
	std::string entries;
	for (const auto &[name, entry] : by_name) {
		json::array addresses;
		for (const Address &address : entry.addresses)
			addresses.emplace_back(format_address(address));
		entries += text(entries.empty() ? "" : ",",
				json::serialize(json::object{
					{"hostname", name},
					{"ips", std::move(addresses)},
					{"last_seen", entry.answered_s},
					{"ttl", std::max<std::int64_t>(entry.ttl_end_s - now_s, 0)},
					{"groups", json::array(entry.groups.begin(), entry.groups.end())}}));
	}
	return text(R"({"entries":[)", entries, "]}");
}

Result<std::string> explain_name(const NameLookup &lookup, AddressSets &sets, const GrantFilter &filter)
{
	if (filter.name.empty() || !filter.client)
		return fail(ErrorKind::invalid_argument,
			    text(filter.client ? "name" : "client", ": missing"));
	const std::string &name = filter.name;
	const Address &client = *filter.client;
	const auto result = NW_TRY(lookup.probe({name, client.is_ipv4()}, client));
	const auto &policy = result.policy;
	const names::NameRules &rules = policy->rules;
	const names::NameVerdict &verdict = result.verdict;
	json::object answer = list_json(lookup.grants({name, {}, client, explained_limit_count}));
	answer["hostname"] = name;
	answer["allowed"] = result.is_allowed();
	answer["audited"] = result.is_allowed() && (verdict.denies || rules.audit(client, name));
	answer["why"] = result.explanation();
	answer["response"] = result.response;
	for (json::array &addresses = answer["addresses"].emplace_array();
	     const Address &address : result.addresses)
		addresses.emplace_back(format_address(address));
	for (json::array &aliases = answer["aliases"].emplace_array();
	     const names::Alias &alias : result.aliases)
		aliases.emplace_back(alias.target);
	answer["source_group"] = rules.group_name(verdict.group);
	answer["rule"] = rules.rule_name(verdict.group, verdict.rule);
	answer["generation"] = policy->generation;
	answer["served"] = lookup.is_on();
	if (sets.contains(address_sets::blocks_set, client)) {
		answer["allowed"] = answer["audited"] = false;
		answer["why"] = "a temporary block covers the client, so the data ports drop its queries";
		answer["response"] = answer["rule"] = "";
		answer["addresses"] = answer["aliases"] = json::array();
	}
	return json::serialize(answer);
}

} // namespace

json::array grants_to_json(std::span<const names::Grant> grants)
{
	json::array items;
	for (const names::Grant &grant : grants)
		items.push_back(json::object{{"hostname", grant.name},
					     {"address", format_address(grant.address)},
					     {"source_group", grant.group},
					     {"answered_at", format_time_s(grant.answered_s)},
					     {"until", format_time_s(grant.until_s)},
					     {"in_use", grant.is_in_use}});
	return items;
}

void add_dns_routes(api::Routes &routes, const NameLookup &lookup, AddressSets &sets,
		    const std::function<std::int64_t()> &now_ms)
{
	const auto add = [&](std::string_view path, api::Documentation documentation, auto answer) {
		documentation.tag = "Diagnostics";
		routes.push_back({.method = api::Method::get,
				  .path = path,
				  .access = api::Access::clients,
				  .reads = api::Reads::no_body,
				  .documentation = std::move(documentation),
				  .handle = [answer](const api::Call &call) {
					  Result<std::string> body = answer(call);
					  return body ? api::Response{.body = std::move(*body)}
						      : api::error_response(body.error());
				  }});
	};
	add("/api/v1/dns-cache",
	    {.summary = "List resolved hostnames and their addresses",
	     .response = "#DnsCache",
	     .schemas = {cache_schema}},
	    [&](const api::Call &) { return cache_json(lookup, now_ms() / 1000); });
	routes.back().placement = api::Placement::leader_or_stale;
	add("/api/v1/dns/grants",
	    {.summary = "List the DNS grants of this node; limit defaults to 10000",
	     .response = "#DnsGrants",
	     .query = {"name", "ip", "client", "limit"},
	     .schemas = {grant_schema, grants_schema}},
	    [&](const api::Call &call) {
		    return name_filter(call).transform([&](const GrantFilter &filter) {
			    return json::serialize(list_json(lookup.grants(filter)));
		    });
	    });
	add("/api/v1/dns/explain",
	    {.summary = "Explain how this node would answer a client's DNS query",
	     .response = "#DnsExplanation",
	     .query = {"name", "client"},
	     .schemas = {explanation_schema}},
	    [&](const api::Call &call) {
		    return name_filter(call).and_then(
			    [&](const GrantFilter &filter) { return explain_name(lookup, sets, filter); });
	    });
}

} // namespace neuwerk::daemon
