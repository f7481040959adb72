// Defines the schemas of query and path parameters. An array is a repeatable key, and any of its values
// matches.
#include "api/schemas.h"

#include <algorithm>
#include <span>

namespace neuwerk::api {

namespace {

struct Parameter {
	std::string_view name, about;
};

constexpr std::string_view plain = R"("schema": {"type": "string"})";

// clang-format off
constexpr Parameter query[] = {
	{"alertable", R"("schema": {"type": "boolean"}, "description": "true lists only the findings that raise an alert")"},
	{"alertable_only", R"("schema": {"type": "boolean"}, "description": "the same as alertable")"},
	{"before", R"("schema": {"type": "string"}, "description": "id of the rule to insert it before; by default it stays where it is, and a new one is the last")"},
	{"canary", R"("schema": {"type": "array", "items": {"type": "string"}}, "description": "node ids of the first stage")"},
	{"confirm", R"("schema": {"type": "integer", "minimum": 1, "maximum": 86400}, "description": "seconds within which POST /api/v1/policy/confirm must follow; otherwise the previous policy is restored")"},
	{"consistency", R"("schema": {"type": "string", "enum": ["leader", "local"]})"},
	{"denied", R"("schema": {"type": "boolean"}, "description": "also learn from enforced denials")"},
	{"document", R"("schema": {"type": "boolean"}, "description": "also return the document as a write would store it")"},
	{"dst_cidr", R"("schema": {"type": "array", "items": {"type": "string", "examples": ["198.51.100.0/24"]}})"},
	{"dst_port", R"("schema": {"type": "array", "items": {"type": "string", "pattern": "^\\d+(-\\d+)?$"}})"},
	{"etags", R"("schema": {"type": "boolean"}, "description": "add the member etag to each object, for If-Match")"},
	{"feed", R"("schema": {"type": "array", "items": {"type": "string"}})"},
	{"finding_type", R"("schema": {"type": "array", "items": {"type": "string", "enum": ["dns_deny", "l4_deny", "tls_deny", "icmp_deny", "auth_sso", "nat_exhausted", "admission_deny", "blocked"]}})"},
	{"format", R"("schema": {"type": "string", "examples": ["yaml"]}, "description": "yaml returns YAML; source returns the YAML as it was written, if it was written as YAML; any other value returns JSON")"},
	{"revoke_created", R"("schema": {"type": "boolean"}, "description": "also revoke the tokens that were created with a revoked one")"},
	{"fresh", R"("schema": {"type": "boolean"}, "description": "include the findings of the last second, whose counts may still be 0")"},
	{"host", R"("schema": {"type": "array", "items": {"type": "string", "examples": [".example.com"]}}, "description": "as in match.hosts")"},
	{"hostname", R"("schema": {"type": "array", "items": {"type": "string", "format": "regex"}})"},
	{"indicator_type", R"("schema": {"type": "array", "items": {"type": "string", "enum": ["hostname", "ip"]}})"},
	{"limit", R"("schema": {"type": "integer", "minimum": 0}, "description": "the largest number of items to return")"},
	{"match_source", R"("schema": {"type": "array", "items": {"type": "string", "enum": ["stream", "backfill"]}})"},
	{"max_denied", R"("schema": {"type": "integer", "minimum": 0}, "description": "percent of the denied packets of the hour before; 0: any")"},
	{"max_failures", R"("schema": {"type": "integer", "minimum": 0}, "description": "data planes that may refuse or stay silent")"},
	{"observation_layer", R"("schema": {"type": "array", "items": {"type": "string", "enum": ["dns", "tls", "l4"]}})"},
	{"offset", R"("schema": {"type": "integer", "minimum": 0})"},
	{"only", R"("schema": {"type": "array", "items": {"type": "string"}}, "description": "GROUP/ID of a suggested rule to keep")"},
	{"policy_id", R"("schema": {"type": "array", "items": {"type": "string", "format": "uuid"}})"},
	{"presets", R"("schema": {"type": "boolean"}, "description": "suggest a preset instead of its hosts")"},
	{"proto", R"("schema": {"type": "array", "items": {"type": "string", "examples": ["tcp", "6"]}})"},
	{"range", R"("schema": {"type": "string", "enum": ["15m", "1h", "24h"]})"},
	{"revision", R"("schema": {"type": "integer", "minimum": 0})"},
	{"severity", R"("schema": {"type": "array", "items": {"type": "string", "enum": ["low", "medium", "high", "critical"]}})"},
	{"ttl", R"("schema": {"type": "string"}, "description": "as 30s or 2h; at most 24h, by default 1h")"},
	{"since", R"("schema": {"type": "integer"}, "description": "Unix time in seconds")"},
	{"soak", R"("schema": {"type": "integer", "minimum": 0, "maximum": 604800}, "description": "seconds for which each stage is watched")"},
	{"sort", R"("schema": {"type": "string", "enum": ["position", "hits", "last_used"]})"},
	{"source_group", R"("schema": {"type": "array", "items": {"type": "string"}})"},
	{"src_cidr", R"("schema": {"type": "array", "items": {"type": "string", "examples": ["10.0.0.0/8"]}})"},
	{"src_port", R"("schema": {"type": "array", "items": {"type": "string", "pattern": "^\\d+(-\\d+)?$"}})"},
	{"timeout", R"("schema": {"type": "integer", "minimum": 1, "maximum": 604800}, "description": "seconds beyond the soak for data planes to confirm")"},
	{"until", R"("schema": {"type": "integer"}, "description": "Unix time in seconds")"},
	{"unused", R"("schema": {"type": "boolean"})"},
	{"wait", R"("schema": {"type": "string", "enum": ["required", "all"]}, "description": "required: 503 unless this node enforces the policy; all: headers name the members that do not")"},
	{"waves", R"("schema": {"type": "string", "examples": ["10,50,100"]}, "description": "percent of the data planes after each stage")"},
};
constexpr Parameter path[] = {
	{"id", R"("schema": {"type": "string", "format": "uuid"})"},
	{"node_id", R"("schema": {"type": "string", "pattern": "^\\d+$"}, "description": "decimal, as in the list of members")"},
	{"revision", R"("schema": {"type": "integer", "minimum": 0})"},
	{"token_id", R"("schema": {"type": "string", "format": "uuid"})"},
};
// clang-format on

std::string_view find(std::span<const Parameter> table, std::string_view name)
{
	const auto found = std::ranges::find(table, name, &Parameter::name);
	return found == table.end() ? plain : found->about;
}

} // namespace

std::string_view parameter_of_query(std::string_view name)
{
	return find(query, name);
}

std::string_view parameter_of_path(std::string_view name)
{
	const std::string_view about = find(path, name);
	return about == plain ? R"("schema": {"type": "string", "minLength": 1})" : about;
}

} // namespace neuwerk::api
