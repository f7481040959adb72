// Serves the limits that a client can reach. docs/reference/limits.md lists all limits and their effects.
#include "api/handling/diagnostics_query.h"

#include "api/all_routes.h"
#include "store/records/integration_record.h"
#include "store/records/sso_record.h"
#include "store/records/threat_silence.h"
#include "store/identity/login_limiter.h"
#include "policy/policy.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace {

namespace json = boost::json;

constexpr std::string_view schema = R"({"type": "array", "items": {"type": "object", "properties": {
"name": {"type": "string"}, "value": {"type": "integer"}, "unit": {"type": "string"}, "what": {"type": "string"}}}})";

struct Limit {
	std::string_view name;
	std::uint64_t value;
	std::string_view unit, what;
};

std::string limits(std::size_t policy_body_bytes)
{
	const ServerLimits server;
	const auto seconds = [](std::chrono::milliseconds time) {
		return static_cast<std::uint64_t>(time.count() / 1000);
	};
	const Limit all[] = {
		{"request_body", server.body_bytes, "bytes", "body of a request"},
		{"policy_body", policy_body_bytes, "bytes", "body of a request that contains a policy"},
		{"policy_document", policy::document_limit_bytes, "bytes", "policy document"},
		{"request_header", server.header_bytes, "bytes", "headers of a request"},
		{"connections", server.connection_count, "count", "open connections"},
		{"streams", server.stream_count, "count", "concurrent event streams"},
		{"workers", server.worker_count, "count", "requests processed concurrently"},
		{"header_time", seconds(server.header), "seconds", "timeout for reading the request headers"},
		{"body_time", seconds(server.body), "seconds", "timeout for reading the request body"},
		{"idle_time", seconds(server.idle), "seconds", "idle timeout between requests"},
		{"flows", flow_limit_max, "count", "flows in one response"},
		{"record", state::value_limit_bytes, "bytes", "value of a record"},
		{"keys", identity::key_limit_count, "count", "signing keys"},
		{"service_accounts", identity::account_limit_count, "count", "service accounts"},
		{"tokens", identity::token_limit_count, "count", "tokens of service accounts"},
		{"login_failures", identity::LoginLimiter::failure_limit_count, "count",
		 "failed logins with one token from one address in 60 s"},
		{"integrations", records::integration_limit_count, "count", "Kubernetes integrations"},
		{"sso_providers", records::sso_provider_limit_count, "count", "SSO providers"},
		{"threat_silences", records::silences_limit_bytes, "bytes",
		 "total size of all threat silences"},
	};
	json::array rows;
	for (const Limit &limit : all)
		rows.push_back(json::object{{"name", limit.name},
					    {"value", limit.value},
					    {"unit", limit.unit},
					    {"what", limit.what}});
	return json::serialize(rows);
}

} // namespace

void add_limits_routes(Routes &routes, Services &services)
{
	routes.push_back({.method = Method::get,
			  .path = "/api/v1/limits",
			  .access = Access::user,
			  .reads = Reads::no_body,
			  .documentation = {.tag = "Diagnostics",
					    .summary = "List the limits that apply to API clients",
					    .response = schema},
			  .handle =
				  [&services](const Call &) {
					  return Response{.body = limits(services.policy_body_bytes)};
				  },
			  .quick = true});
}

} // namespace neuwerk::api
