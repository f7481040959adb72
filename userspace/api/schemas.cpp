// The schemas that several routes of the API share, as OpenAPI components.
//
// A schema that one route alone needs may stand with that route. Grouped by noun. A request lists its
// `required` properties, and a response its `optional` ones (schema_components.h).
#include "api/schemas.h"
#include "policy/policy.h"

#include "api/api.h"

namespace neuwerk::api {

std::vector<Schema> all_schemas()
{
	std::vector<Schema> schemas{
		{"Error", R"({"type": "object", "properties": {
"error": {"type": "string"}, "Error": {"type": "string"}, "Timestamp": {"type": "string"},
"reason": {"type": "string", "description": "the code of a refused SSO login"},
"claims": {"type": "object", "description": "the claims of a refused SSO login"},
"Success": {"type": "boolean", "description": "with Error and Timestamp, only from /reload and /api/v1/config"}
}, "optional": ["Error", "Timestamp", "reason", "claims", "Success"]})"},
		{"ServiceAccount", R"({"type": "object", "properties": {
"id": {"type": "string", "format": "uuid"}, "name": {"type": "string"},
"description": {"type": ["string", "null"]}, "created_at": {"type": "string", "format": "date-time"},
"created_by": {"type": "string"}, "role": {"type": "string", "enum": ["monitor", "readonly", "admin"]},
"status": {"type": "string", "enum": ["active", "disabled"]},
"etag": {"type": "string", "description": "with etags=true"}}, "optional": ["etag"]})"},
		{"ServiceAccounts",
		 R"({"type": "array", "items": {"$ref": "#/components/schemas/ServiceAccount"}})"},
		{"ServiceAccountFields", R"({"type": "object", "properties": {
"name": {"type": "string", "pattern": "\\S"}, "description": {"type": ["string", "null"]}, "role": {"type": "string", "enum": ["monitor", "readonly", "admin"]}
}, "required": ["name", "role"]})"},
		{"ServiceAccountToken", R"({"type": "object", "properties": {
"id": {"type": "string", "format": "uuid"}, "service_account_id": {"type": "string", "format": "uuid"},
"name": {"type": ["string", "null"]}, "created_at": {"type": "string", "format": "date-time"},
"created_by": {"type": "string"}, "expires_at": {"type": ["string", "null"], "format": "date-time"},
"revoked_at": {"type": ["string", "null"], "format": "date-time"},
"last_used_at": {"type": ["string", "null"], "format": "date-time", "description": "up to 60 s late"},
"kid": {"type": "string"}, "role": {"type": "string", "enum": ["monitor", "readonly", "admin"]},
"status": {"type": "string", "enum": ["active", "suspended", "revoked"], "description": "suspended: refused while its role exceeds the account's"}}})"},
		{"ServiceAccountTokens",
		 R"({"type": "array", "items": {"$ref": "#/components/schemas/ServiceAccountToken"}})"},
		{"ServiceAccountTokenFields", R"({"type": "object", "properties": {
"name": {"type": ["string", "null"]},
"ttl": {"type": ["string", "null"], "pattern": "^\\s*(\\d+[smhdSMHD]?)?\\s*$", "description": "90, 30s, 15m, 12h or 7d; 90d without it"},
"eternal": {"type": ["boolean", "null"]}, "role": {"anyOf": [{"type": "string", "enum": ["monitor", "readonly", "admin"]}, {"type": "null"}]}
}})"},
		{"MintedServiceAccountToken", R"({"type": "object", "properties": {
"token": {"type": "string"}, "token_meta": {"$ref": "#/components/schemas/ServiceAccountToken"}}})"},
		{"Integration", R"({"type": "object", "properties": {
"id": {"type": "string", "format": "uuid"}, "created_at": {"type": "string", "format": "date-time"},
"name": {"type": "string"}, "kind": {"type": "string", "enum": ["kubernetes"]}, "api_server_url": {"type": "string"},
"ca_cert_pem": {"type": "string"}, "auth_type": {"type": "string", "enum": ["service_account_token"]},
"token_configured": {"type": "boolean"}, "token_expires_at": {"type": "string", "format": "date-time", "description": "absent if the token names no end"}
}, "optional": ["token_expires_at"]})"},
		{"IntegrationCreate", R"({"type": "object", "properties": {
"name": {"type": "string", "pattern": "\\S"}, "kind": {"type": "string", "pattern": "^\\s*[Kk][Uu][Bb][Ee][Rr][Nn][Ee][Tt][Ee][Ss]\\s*$", "examples": ["kubernetes"]},
"api_server_url": {"type": "string", "pattern": "^\\s*[Hh][Tt][Tt][Pp][Ss]?://\\S", "description": "https, or http to this machine"},
"ca_cert_pem": {"type": "string", "pattern": "\\S"},
"service_account_token": {"type": "string", "pattern": "\\S", "description": "never answered"}
}, "required": ["name", "kind", "api_server_url", "ca_cert_pem", "service_account_token"]})"},
		{"IntegrationUpdate", R"({"type": "object", "properties": {
"api_server_url": {"type": "string", "pattern": "^\\s*[Hh][Tt][Tt][Pp][Ss]?://\\S", "description": "https, or http to this machine"},
"ca_cert_pem": {"type": "string", "pattern": "\\S"},
"service_account_token": {"type": "string", "pattern": "\\S", "description": "never answered"}
}, "required": ["api_server_url", "ca_cert_pem", "service_account_token"]})"},
		{"PerformanceMode", R"({"type": "object", "properties": {
"enabled": {"type": "boolean"},
"source": {"anyOf": [{"type": "string", "enum": ["local", "cluster"]}, {"type": "null"}], "description": "null until it is set"},
"etag": {"type": "string", "description": "with etags=true"}}, "optional": ["etag"]})"},
		{"PerformanceModeUpdate", R"({"type": "object", "properties": {
"enabled": {"type": "boolean"}
}, "required": ["enabled"]})"},
		{"ThreatFeedSettings", R"({"type": "object", "properties": {
"enabled": {"type": "boolean"}, "refresh_interval_secs": {"type": "integer"}}})"},
		{"ThreatIntelSettings", R"({"type": "object", "properties": {
"enabled": {"type": "boolean"}, "alert_threshold": {"type": "string", "enum": ["low", "medium", "high", "critical"]},
"baseline_feeds": {"type": "object", "properties": {
"threatfox": {"$ref": "#/components/schemas/ThreatFeedSettings"},
"urlhaus": {"$ref": "#/components/schemas/ThreatFeedSettings"},
"spamhaus_drop": {"$ref": "#/components/schemas/ThreatFeedSettings"}}},
"remote_enrichment": {"type": "object", "properties": {"enabled": {"type": "boolean"}}},
"source": {"anyOf": [{"type": "string", "enum": ["local", "cluster"]}, {"type": "null"}], "description": "null until it is set"},
"etag": {"type": "string", "description": "with etags=true"}}, "optional": ["etag"]})"},
		{"ThreatIntelSettingsUpdate", R"({"type": "object", "properties": {
"enabled": {"type": ["boolean", "null"]}, "alert_threshold": {"anyOf": [{"type": "string", "enum": ["low", "medium", "high", "critical"]}, {"type": "null"}]}
}})"},
		{"NodeError", R"({"type": "object", "properties": {
"node_id": {"type": "string", "description": "decimal"}, "error": {"type": "string"},
"removed_at": {"type": "string", "format": "date-time", "description": "The node was removed then, and node_id is its name."},
"name": {"type": "string", "description": "the name of the member, if it has reported one"}},
"optional": ["removed_at", "name"]})"},
		{"ThreatFinding", R"({"type": "object", "properties": {
"indicator": {"type": "string"}, "indicator_type": {"type": "string", "enum": ["hostname", "ip"]},
"observation_layer": {"type": "string", "enum": ["dns", "tls", "l4"]},
"match_source": {"type": "string", "enum": ["stream", "backfill"]}, "source_group": {"type": "string"},
"severity": {"type": "string", "enum": ["low", "medium", "high", "critical"]}, "first_seen": {"type": "integer"},
"last_seen": {"type": "integer"}, "count": {"type": "integer"}, "alertable": {"type": "boolean"}, "confidence": {"type": "integer"},
"feed_hits": {"type": "array", "items": {"type": "object", "properties": {"feed": {"type": "string"}, "severity": {"type": "string"},
"entry": {"type": "string"}, "confidence": {"type": "integer"}, "tags": {"type": "array", "items": {"type": "string"}}},
"optional": ["entry", "confidence"]}},
"sample_node_ids": {"type": "array", "items": {"type": "string"}}, "sample_src_ips": {"type": "array", "items": {"type": "string"}},
"sample_workloads": {"type": "array", "items": {"type": "string"}}, "audit_links": {"type": "array", "items": {"type": "string"}},
"enrichment_status": {"type": "string"},
"audited": {"type": "boolean", "description": "only for backfill: audit mode let the traffic pass"},
"reached": {"type": "boolean", "description": "only for backfill: a connection passed, and not only a DNS query"}
}, "optional": ["audited", "reached", "confidence", "sample_node_ids", "sample_src_ips", "sample_workloads", "audit_links", "enrichment_status"]})"},
		{"ThreatFindings", R"({"type": "object", "properties": {
"items": {"type": "array", "items": {"$ref": "#/components/schemas/ThreatFinding"}},
"partial": {"type": "boolean"},
"node_errors": {"type": "array", "items": {"$ref": "#/components/schemas/NodeError"}},
"nodes_queried": {"type": "integer"}, "nodes_responded": {"type": "integer"},
"disabled": {"type": "boolean"}}})"},
		{"ThreatSilence", R"({"type": "object", "properties": {
"id": {"type": "string", "format": "uuid"}, "kind": {"type": "string", "enum": ["exact", "hostname_regex"]},
"indicator_type": {"anyOf": [{"type": "string", "enum": ["hostname", "ip"]}, {"type": "null"}]}, "value": {"type": "string"},
"reason": {"type": ["string", "null"]},
"created_at": {"type": "integer", "description": "Unix seconds"},
"created_by": {"type": "string"}}})"},
		{"ThreatSilences", R"({"type": "object", "properties": {
"items": {"type": "array", "items": {"$ref": "#/components/schemas/ThreatSilence"}}}})"},
		{"ThreatSilenceCreate", R"({"type": "object", "properties": {
"kind": {"type": "string", "enum": ["exact", "hostname_regex"]},
"indicator_type": {"anyOf": [{"type": "string", "enum": ["hostname", "ip"]}, {"type": "null"}], "description": "required for exact"},
"value": {"type": "string", "pattern": "\\S"}, "reason": {"type": ["string", "null"]}
}, "required": ["kind", "value"]})"},
		{"ThreatFeedCounts", R"({"type": "object", "properties": {
"hostname": {"type": "integer"}, "ip": {"type": "integer"}}})"},
		{"ThreatFeed", R"({"type": "object", "properties": {
"feed": {"type": "string"}, "enabled": {"type": "boolean", "description": "whether the feed was added"},
"snapshot_age_seconds": {"type": "integer"}, "last_refresh_started_at": {"type": "integer"}, "last_refresh_completed_at": {"type": "integer"},
"last_successful_refresh_at": {"type": "integer"}, "last_refresh_outcome": {"type": "string", "enum": ["success", "failed", "skipped"]},
"indicator_counts": {"$ref": "#/components/schemas/ThreatFeedCounts"}
}, "optional": ["snapshot_age_seconds", "last_refresh_started_at", "last_refresh_completed_at", "last_successful_refresh_at", "last_refresh_outcome"]})"},
		{"ThreatFeedStatus", R"({"type": "object", "properties": {
"snapshot_version": {"type": "integer"}, "snapshot_generated_at": {"type": "integer"},
"last_refresh_started_at": {"type": "integer"}, "last_refresh_completed_at": {"type": "integer"},
"last_successful_refresh_at": {"type": "integer"}, "last_refresh_outcome": {"type": "string", "enum": ["success", "failed", "skipped"]},
"feeds": {"type": "array", "items": {"$ref": "#/components/schemas/ThreatFeed"}},
"disabled": {"type": "boolean"}
}, "optional": ["snapshot_generated_at", "last_refresh_started_at", "last_refresh_completed_at", "last_successful_refresh_at", "last_refresh_outcome"]})"},
		{"ClusterMember", R"({"type": "object", "properties": {
"node_id": {"type": "string", "description": "node id, decimal"}, "raft_id": {"type": "string"},
"addr": {"type": "string"}, "role": {"type": "string", "enum": ["leader", "follower", "learner"]}, "is_voter": {"type": "boolean"},
"cloud_status": {"type": "string", "enum": ["unknown", "missing_from_discovery"]},
"drain_state": {"type": ["string", "null"]}, "termination_event_id": {"type": ["string", "null"]},
"auto_evict_reason": {"type": ["string", "null"]}}})"},
		{"ClusterMembers", R"({"type": "object", "properties": {
"members": {"type": "array", "items": {"$ref": "#/components/schemas/ClusterMember"}}}})"},
		{"ClusterInfo", R"({"type": "object", "properties": {
"generated_at": {"type": "string", "format": "date-time"},
"cluster_id": {"type": "string", "format": "uuid"}, "epoch": {"type": "integer"},
"self": {"type": "string", "description": "node id, decimal"}, "is_leader": {"type": "boolean"},
"leader": {"type": ["string", "null"], "description": "node id, decimal; null: none is known"},
"term": {"type": "integer"}, "last_index": {"type": "integer"}, "commit_index": {"type": "integer"},
"applied_index": {"type": "integer", "description": "on this node"}, "voter_count": {"type": "integer"},
"quorum": {"type": "integer", "description": "voters that a write needs"},
"voters_connected": {"type": "integer", "description": "as this node sees them, itself included"},
"ha": {"anyOf": [{"type": "boolean"}, {"type": "string", "enum": ["read-only-safe"]}]}, "plan": {"type": ["string", "null"]},
"policy_revision": {"type": "integer", "description": "the newest that any node has told of"},
"nodes": {"type": "array", "items": {"$ref": "#/components/schemas/ClusterInfoNode"}},
"removed": {"type": "array", "items": {"type": "string", "format": "uuid"}, "description": "nodes that were members"},
"warnings": {"type": "array", "items": {"type": "string"}},
"external_url": {"type": "string", "description": "where clients reach this node"},
"losses_survived": {"type": "integer", "description": "how many more voters can fail before writes stop"},
"fabrics": {"type": "array", "items": {"$ref": "#/components/schemas/Fabric"}}, "pair": {"$ref": "#/components/schemas/Pair"},
"records": {"$ref": "#/components/schemas/LeaderlessStatus"}
}, "optional": ["fabrics", "pair", "records"]})"},
		{"ClusterInfoNode", R"({"type": "object", "properties": {
"node_id": {"type": "string", "description": "decimal"}, "uuid": {"type": "string", "format": "uuid"},
"raft_id": {"type": "string"}, "endpoint": {"type": "string"},
"join_endpoint": {"type": ["string", "null"], "description": "of its join listener; null: not told yet"},
"role": {"type": "string", "enum": ["leader", "follower", "learner"]}, "is_voter": {"type": "boolean"},
"is_self": {"type": "boolean"}, "status": {"type": "string", "enum": ["pending", "active", "removed"]},
"connected": {"type": "boolean"}, "heard_ms": {"type": ["integer", "null"], "description": "round trip"},
"clock_offset_ms": {"type": ["integer", "null"], "description": "from the middle one of all members"},
"last_error": {"type": ["string", "null"]},
"version": {"type": "string", "description": "of its neuwerkd; absent if unknown"},
"dataplane_applied_rev": {"type": ["integer", "null"], "description": "revision of the policy that the node enforces; null: not reported yet"},
"service_applied_rev": {"type": ["integer", "null"], "description": "the same, because the proxy reads the policy that XDP uses"},
"policy_fault": {"type": ["string", "null"], "description": "why that is not the newest"},
"certificate_expires_at": {"type": ["string", "null"], "format": "date-time"},
"matched_index": {"type": ["integer", "null"], "description": "null: only the leader knows"},
"lag_entries": {"type": ["integer", "null"]}, "caught_up": {"type": "boolean"},
"name": {"type": "string", "description": "absent, like zone and drained, until the node has reported it"},
"zone": {"type": "string"}, "drained": {"type": "boolean"},
"away_ms": {"type": "integer", "description": "for how long this node has seen it unreachable"}
}, "optional": ["version", "name", "zone", "drained", "away_ms"]})"},
		{"ClusterAdminister", R"({"type": "object", "properties": {
"argument": {"type": ["string", "null"]}
}})"},
		{"Voters", R"({"type": "object", "properties": {
"voters": {"type": "array", "items": {"type": "string", "description": "node id, decimal"}}}})"},
		{"VotersReplace", R"({"type": "object", "properties": {
"ids": {"type": "array", "items": {"type": "string", "pattern": "^\\d+$", "description": "node id, decimal"}},
"force": {"type": ["boolean", "null"], "default": false}
}, "required": ["ids"]})"},
		{"MemberRemove", R"({"type": "object", "properties": {
"force": {"type": ["boolean", "null"], "default": false}
}})"},
		{"SsoChoice", R"({"type": "object", "properties": {
"id": {"type": "string", "format": "uuid"}, "name": {"type": "string"},
"kind": {"type": "string", "enum": ["google", "github", "generic-oidc"]}, "redirect_uri": {"type": "string"}}})"},
		{"SsoProvider", R"({"type": "object", "properties": {
"id": {"type": "string", "format": "uuid"}, "created_at": {"type": "string", "format": "date-time"},
"updated_at": {"type": "string", "format": "date-time"},
"kind": {"type": "string", "enum": ["google", "github", "generic-oidc"]},
"client_secret_configured": {"type": "boolean"}, "name": {"type": "string"},
"enabled": {"type": "boolean"},
"display_order": {"type": "integer", "minimum": -2147483648, "maximum": 2147483647},
"issuer_url": {"type": ["string", "null"]}, "authorization_url": {"type": ["string", "null"]},
"token_url": {"type": ["string", "null"]}, "userinfo_url": {"type": ["string", "null"]},
"client_id": {"type": "string"}, "pkce_required": {"type": "boolean"},
"subject_claim": {"type": "string"}, "email_claim": {"type": ["string", "null"]},
"groups_claim": {"type": ["string", "null"]}, "default_role": {"type": "string", "enum": ["admin", "readonly"]},
"session_ttl_secs": {"type": "integer", "minimum": 1, "maximum": 2592000},
"token_endpoint_auth_method": {"type": "string", "enum": ["auto", "client_secret_basic", "client_secret_post"]},
"trust_unverified_email": {"type": "boolean"}, "logout_at_provider": {"type": "boolean"},
"default_role_reads_clients": {"type": ["boolean", "null"], "description": "unless it is true, the default role readonly gives only monitor"},
"require_role_mapping": {"type": ["boolean", "null"]}, "ca_cert_pem": {"type": ["string", "null"]},
"scopes": {"type": "array", "items": {"type": "string"}},
"admin_subjects": {"type": "array", "items": {"type": "string"}},
"admin_groups": {"type": "array", "items": {"type": "string"}},
"admin_email_domains": {"type": "array", "items": {"type": "string"}},
"readonly_subjects": {"type": "array", "items": {"type": "string"}},
"readonly_groups": {"type": "array", "items": {"type": "string"}},
"cluster_view_groups": {"type": "array", "items": {"type": "string"}},
"readonly_email_domains": {"type": "array", "items": {"type": "string"}},
"allowed_email_domains": {"type": "array", "items": {"type": "string"}},
"etag": {"type": "string", "description": "with etags=true"}}, "optional": ["etag"]})"},
		{"SsoProviderCreate", R"({"type": "object", "properties": {
"name": {"type": "string", "pattern": "\\S"}, "enabled": {"type": ["boolean", "null"]},
"display_order": {"type": ["integer", "null"], "minimum": -2147483648, "maximum": 2147483647},
"issuer_url": {"type": ["string", "null"], "pattern": "^\\s*([Hh][Tt][Tt][Pp][Ss]?://\\S.*)?$"}, "authorization_url": {"type": ["string", "null"], "pattern": "^\\s*([Hh][Tt][Tt][Pp][Ss]?://\\S.*)?$"},
"token_url": {"type": ["string", "null"], "pattern": "^\\s*([Hh][Tt][Tt][Pp][Ss]?://\\S.*)?$"}, "userinfo_url": {"type": ["string", "null"], "pattern": "^\\s*([Hh][Tt][Tt][Pp][Ss]?://\\S.*)?$"},
"client_id": {"type": "string", "pattern": "\\S"}, "pkce_required": {"type": ["boolean", "null"]},
"subject_claim": {"type": ["string", "null"]}, "email_claim": {"type": ["string", "null"]},
"groups_claim": {"type": ["string", "null"]}, "default_role": {"anyOf": [{"type": "string", "enum": ["admin", "readonly"]}, {"type": "null"}]},
"session_ttl_secs": {"type": ["integer", "null"], "minimum": 1, "maximum": 2592000},
"token_endpoint_auth_method": {"anyOf": [{"type": "string", "enum": ["auto", "client_secret_basic", "client_secret_post"]}, {"type": "null"}]},
"trust_unverified_email": {"type": ["boolean", "null"]}, "logout_at_provider": {"type": ["boolean", "null"]},
"default_role_reads_clients": {"type": ["boolean", "null"], "description": "unless it is true, the default role readonly gives only monitor"},
"require_role_mapping": {"type": ["boolean", "null"]}, "ca_cert_pem": {"type": ["string", "null"]},
"scopes": {"type": ["array", "null"], "items": {"type": "string"}},
"admin_subjects": {"type": ["array", "null"], "items": {"type": "string"}},
"admin_groups": {"type": ["array", "null"], "items": {"type": "string"}},
"admin_email_domains": {"type": ["array", "null"], "items": {"type": "string"}},
"readonly_subjects": {"type": ["array", "null"], "items": {"type": "string"}},
"readonly_groups": {"type": ["array", "null"], "items": {"type": "string"}},
"cluster_view_groups": {"type": ["array", "null"], "items": {"type": "string"}},
"readonly_email_domains": {"type": ["array", "null"], "items": {"type": "string"}},
"allowed_email_domains": {"type": ["array", "null"], "items": {"type": "string"}},
"kind": {"type": "string", "enum": ["google", "github", "generic-oidc"]}, "client_secret": {"type": "string", "pattern": "\\S"}
}, "required": ["name", "kind", "client_id", "client_secret"]})"},
		{"SsoProviderUpdate", R"({"type": "object", "properties": {
"name": {"type": ["string", "null"]}, "enabled": {"type": ["boolean", "null"]},
"display_order": {"type": ["integer", "null"], "minimum": -2147483648, "maximum": 2147483647},
"issuer_url": {"type": ["string", "null"], "pattern": "^\\s*([Hh][Tt][Tt][Pp][Ss]?://\\S.*)?$"}, "authorization_url": {"type": ["string", "null"], "pattern": "^\\s*([Hh][Tt][Tt][Pp][Ss]?://\\S.*)?$"},
"token_url": {"type": ["string", "null"], "pattern": "^\\s*([Hh][Tt][Tt][Pp][Ss]?://\\S.*)?$"}, "userinfo_url": {"type": ["string", "null"], "pattern": "^\\s*([Hh][Tt][Tt][Pp][Ss]?://\\S.*)?$"},
"client_id": {"type": ["string", "null"]}, "pkce_required": {"type": ["boolean", "null"]},
"subject_claim": {"type": ["string", "null"]}, "email_claim": {"type": ["string", "null"]},
"groups_claim": {"type": ["string", "null"]}, "default_role": {"anyOf": [{"type": "string", "enum": ["admin", "readonly"]}, {"type": "null"}]},
"session_ttl_secs": {"type": ["integer", "null"], "minimum": 1, "maximum": 2592000},
"token_endpoint_auth_method": {"anyOf": [{"type": "string", "enum": ["auto", "client_secret_basic", "client_secret_post"]}, {"type": "null"}]},
"trust_unverified_email": {"type": ["boolean", "null"]}, "logout_at_provider": {"type": ["boolean", "null"]},
"default_role_reads_clients": {"type": ["boolean", "null"], "description": "unless it is true, the default role readonly gives only monitor"},
"require_role_mapping": {"type": ["boolean", "null"]}, "ca_cert_pem": {"type": ["string", "null"]},
"scopes": {"type": ["array", "null"], "items": {"type": "string"}},
"admin_subjects": {"type": ["array", "null"], "items": {"type": "string"}},
"admin_groups": {"type": ["array", "null"], "items": {"type": "string"}},
"admin_email_domains": {"type": ["array", "null"], "items": {"type": "string"}},
"readonly_subjects": {"type": ["array", "null"], "items": {"type": "string"}},
"readonly_groups": {"type": ["array", "null"], "items": {"type": "string"}},
"cluster_view_groups": {"type": ["array", "null"], "items": {"type": "string"}},
"readonly_email_domains": {"type": ["array", "null"], "items": {"type": "string"}},
"allowed_email_domains": {"type": ["array", "null"], "items": {"type": "string"}},
"client_secret": {"type": ["string", "null"], "description": "blank keeps the old one"}
}})"},
		{"SsoProviderTest", R"({"type": "object", "properties": {
"ok": {"type": "boolean"}, "details": {"type": "string"}}})"},
		{"Health",
		 R"({"type": "object", "properties": {"status": {"type": "string", "enum": ["ok"]}}})"},
		{"Readiness", R"({"type": "object", "properties": {
"ready": {"type": "boolean"},
"checks": {"type": "array", "items": {"type": "object", "properties": {
"name": {"type": "string"}, "ok": {"type": "boolean"}, "detail": {"type": ["string", "null"]}}}}}})"},
		{"StatsByDecision", R"({"type": "object", "properties": {
"allow": {"type": "integer"}, "deny": {"type": "integer"}, "pending_tls": {"type": "integer"}}})"},
		{"Stats", R"({"type": "object", "properties": {
"dataplane": {"type": "object", "properties": {
"active_flows": {"type": "integer"}, "active_nat_entries": {"type": "integer"},
"nat_port_utilization": {"type": "number"},
"packets": {"$ref": "#/components/schemas/StatsByDecision"},
"bytes": {"$ref": "#/components/schemas/StatsByDecision"},
"flows_opened": {"type": "integer"}, "flows_closed": {"type": "integer"},
"ipv4_fragments_dropped": {"type": "integer"}, "ipv4_ttl_exceeded": {"type": "integer"}}},
"dns": {"type": "object", "properties": {
"queries_allow": {"type": "integer"}, "queries_deny": {"type": "integer"},
"nxdomain_policy": {"type": "integer"}, "nxdomain_upstream": {"type": "integer"}}},
"tls": {"type": "object", "properties": {"allow": {"type": "integer"}, "deny": {"type": "integer"}}},
"dhcp": {"type": "object", "properties": {
"lease_active": {"type": "boolean"}, "lease_expiry_epoch": {"type": "integer"}}},
"cluster": {"type": "object", "properties": {
"is_leader": {"type": "boolean"}, "current_term": {"type": "integer"}, "last_log_index": {"type": "integer"},
"last_applied": {"type": "integer"}, "node_count": {"type": "integer"}, "follower_count": {"type": "integer"},
"followers_caught_up": {"type": "integer"}, "nodes": {"type": "array", "items": {"type": "object"}}}}}})"},
		{"Counters", R"({"type": "object", "properties": {
"counters": {"type": "array", "items": {"type": "object", "properties": {
"stage": {"type": "string", "enum": ["xdp", "poller"]}, "verdict": {"type": "string"}, "fate": {"type": "string"},
"why": {"type": "string"}, "packets": {"type": "integer"}, "bytes": {"type": "integer"}}}}}})"},
		{"Nat", R"({"type": "object", "properties": {
"mode": {"type": "string"},
"mapping": {"type": "string", "enum": ["endpoint_dependent", "endpoint_independent"]},
"ports": {"type": "string", "description": "the range of external ports"},
"admission": {"type": ["object", "null"], "description": "the heaviest sources and groups, and the throttled sources"},
"pools": {"type": "array", "items": {"type": "object", "properties": {
"external_address": {"type": "string"}, "flows": {"type": "integer"},
"groups": {"type": "array", "items": {"type": "string"}, "description": "of dataplane.nat.groups"},
"ports_per_remote": {"type": "integer", "description": "flows towards one address, port and protocol that fit"}
}, "optional": ["groups"]}}
}, "optional": ["mapping", "ports", "admission"]})"},
		{"Flows", R"({"type": "array", "items": {"$ref": "#/components/schemas/Flow"}})"},
		{"AuditFinding", R"({"type": "object", "properties": {
"finding_type": {"type": "string", "enum": ["dns_deny", "l4_deny", "tls_deny", "icmp_deny", "auth_sso", "nat_exhausted",
"blocked", "admission_deny"]},
"policy_id": {"type": ["string", "null"], "format": "uuid"}, "source_group": {"type": "string"},
"hostname": {"type": ["string", "null"]}, "dst_ip": {"type": ["string", "null"]},
"dst_port": {"type": ["integer", "null"]}, "proto": {"type": ["integer", "null"]},
"reason": {"type": "string", "description": "why the service plane last refused a connection or request"},
"detail": {"type": "string", "description": "the cause, after the method and path of a request; without a reason, a hint"},
"resolved_ip": {"type": "string", "description": "one address that an audited query received"},
"fqdn": {"type": ["string", "null"], "description": "inferred from DNS answers; the connection did not show it"},
"fqdn_resolved_by": {"type": "array", "items": {"type": "string"}, "maxItems": 8,
"description": "the sampled clients that resolved fqdn, themselves or through a site resolver; absent if none is known"},
"sni": {"type": ["string", "null"]},
"icmp_type": {"type": ["integer", "null"]}, "icmp_code": {"type": ["integer", "null"]},
"query_type": {"type": ["integer", "null"]}, "first_seen": {"type": "integer", "description": "Unix time"},
"last_seen": {"type": "integer", "description": "Unix time"}, "count": {"type": "integer"},
"node_ids": {"type": "array", "items": {"type": "string"}},
"rule": {"type": ["string", "null"], "description": "null: a default decided"},
"revision": {"type": "integer", "description": "of the policy that denied last"},
"enforced_since": {"type": ["string", "null"], "format": "date-time",
"description": "when the node that denied last began to enforce that revision"},
"sample_src_ips": {"type": "array", "items": {"type": "string"}, "maxItems": 8},
"sample_workloads": {"type": "array", "items": {"type": "string"}, "maxItems": 8, "description": "namespace/pod or node/name; absent without a Kubernetes source"},
"sample_requests": {"type": "array", "items": {"type": "string"}, "maxItems": 32, "description": "the method and path of denied HTTP requests; absent without any"},
"sample_ports": {"type": "array", "items": {"type": "integer"}, "maxItems": 32, "description": "of a dns_deny: the ports that clients sent with the name to the explicit proxy port; absent without any"},
"audited": {"type": "boolean", "description": "allowed, although a rule in audit mode denies it"}
}, "optional": ["reason", "detail", "resolved_ip", "sample_workloads", "sample_requests", "sample_ports", "fqdn_resolved_by"]})"},
		{"AuditFindings", R"({"type": "object", "properties": {
"items": {"type": "array", "items": {"$ref": "#/components/schemas/AuditFinding"}},
"partial": {"type": "boolean"},
"node_errors": {"type": "array", "items": {"$ref": "#/components/schemas/NodeError"}},
"nodes_queried": {"type": "integer"}, "nodes_responded": {"type": "integer"}}})"},
		{"PolicyTelemetry", R"({"type": "object", "properties": {
"items": {"type": "array", "items": {"type": "object", "properties": {
"source_group_id": {"type": "string"}, "current_24h_hits": {"type": "integer"},
"previous_24h_hits": {"type": "integer"}}}},
"partial": {"type": "boolean"},
"node_errors": {"type": "array", "items": {"$ref": "#/components/schemas/NodeError"}},
"nodes_queried": {"type": "integer"}, "nodes_responded": {"type": "integer"}}})"},
	};
	static const std::vector<policy::NamedSchema> policy = policy::schemas();
	for (const policy::NamedSchema &schema : policy)
		schemas.push_back({schema.name, schema.json});
	return schemas;
}

} // namespace neuwerk::api
