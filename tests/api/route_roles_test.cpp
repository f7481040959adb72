// Sends every route of neuwerkd through the router as every kind of caller. A new route must be added here.
#include "api/route_fixture.h"
#include "base/text.h"
#include "daemon/daemon_fixture.h"

#include <map>

namespace neuwerk::api {

namespace {

// A caller is a role, "none" for a token without one, "anonymous" or "socket".
struct Audience {
	std::vector<std::string_view> callers, routes;
};

const std::vector<std::string_view> all_callers{"anonymous", "none",  "monitor", "cluster.view",
						"readonly",  "admin", "socket"};

// clang-format off
const Audience audiences[] = {
	{all_callers, {
		"GET /cluster", "GET /health", "GET /ready", "GET /ready/dataplane", "POST auth/link-login",
		"POST auth/logout", "GET auth/sso/providers", "GET auth/sso/{id}/callback", "GET auth/sso/{id}/logout",
		"GET auth/sso/{id}/start", "POST auth/token-login", "GET openapi.json"}},
	// The handlers of the caches also check the role cache.NAME.
	{{"none", "monitor", "cluster.view", "readonly", "admin", "socket"}, {
		"GET /cluster/status", "GET auth/user-names", "GET auth/whoami", "GET blocks", "DELETE caches/{name}/{key}",
		"GET caches/{name}/{key}", "PUT caches/{name}/{key}", "GET cluster/members", "GET config", "GET config/hash",
		"GET counters", "GET feed-catalogue", "GET feeds", "GET feeds/{name}", "GET integrations",
		"GET integrations/{name}", "GET kubernetes/watches", "GET limits", "GET logs/status", "GET nat", "GET node",
		"GET node/drain", "GET policies", "GET policies/by-name/{name}", "GET policies/{id}", "GET policy",
		"POST policy/diff", "GET policy/groups/{group}/rules/{rule}", "GET policy/history",
		"GET policy/history/{revision}", "POST policy/lint", "POST policy/merge", "GET policy/presets", "GET policy/rule-hits/local",
		"GET policy/rules", "GET policy/status", "GET policy/telemetry", "GET policy/telemetry/local",
		"POST policy/test", "POST policy/validate", "GET service-accounts", "GET service-accounts/{id}/tokens",
		"GET settings/log-format", "GET settings/log-level", "GET settings/performance-mode",
		"GET settings/sso/providers", "GET settings/sso/providers/{id}", "GET settings/threat-intel",
		"GET settings/tls-intercept-ca", "GET settings/tls-intercept-ca/bundle", "GET settings/tls-intercept-ca/cert",
		"GET settings/tls-intercept-ca/bundle/{state}",
		"GET stats", "GET status", "GET threats/feeds/status", "GET threats/silences", "GET traffic/history"}},
	{{"readonly", "admin", "socket"}, {
		"GET audit/findings", "GET audit/findings/local", "GET clients", "GET clients/{address}",
		"GET clients/{address}/summary", "GET dns-cache", "GET dns/explain", "GET dns/grants", "GET dns/queries",
		"GET events", "GET flows", "GET history", "GET history/local", "POST policy/explain", "POST policy/propose",
		"POST policy/replay", "GET policy/suggestions", "GET threats/findings", "GET threats/findings/local",
		"GET traffic/denied", "GET traffic/talkers", "GET wiretap/stream"}},
	{{"cluster.view", "admin", "socket"}, {
		"GET /cluster/nodes", "GET cluster/info", "GET cluster/info/stream", "GET cluster/labels",
		"GET cluster/member-config", "GET cluster/records", "GET config/progress", "GET events/stream", "GET fabrics",
		"GET pair"}},
	{{"admin", "socket"}, {
		"POST /reload", "GET auth/sessions", "DELETE auth/sessions/{id}", "POST captures", "DELETE captures/{id}",
		"GET captures/{id}", "GET changes", "GET changes/local", "PUT clients/{address}/label",
		"POST cluster/acknowledge", "POST cluster/administer/ca-rotate", "POST cluster/administer/ca-show",
		"POST cluster/administer/cert-renew", "POST cluster/administer/plan-clear",
		"POST cluster/administer/token-drop", "POST cluster/administer/token-list",
		"POST cluster/administer/token-reseal", "POST cluster/backup", "PUT cluster/members/voters",
		"POST cluster/members/{node_id}/remove", "POST cluster/merge", "DELETE cluster/records/members/{name}",
		"POST config", "POST config/adopt", "POST config/overrule", "POST config/promote", "POST config/rollback",
		"POST events", "POST fabrics/{name}/keys/{verb}", "POST feed-previews", "DELETE feeds/{name}",
		"GET auth/affected-tokens", "PATCH feeds/{name}",
		"PUT feeds/{name}", "POST feeds/{name}/approve", "POST feeds/{name}/refresh", "POST integrations",
		"DELETE integrations/{name}", "PUT integrations/{name}", "DELETE node/drain", "PUT node/drain",
		"DELETE nodes/{name}", "DELETE nodes/{name}/drained", "PUT nodes/{name}/drained",
		"DELETE nodes/{name}/revoked", "PUT nodes/{name}/revoked", "POST pair/handover", "POST pair/resume",
		"DELETE policies", "PATCH policies", "POST policies", "PUT policies", "DELETE policies/by-name/{name}",
		"PATCH policies/by-name/{name}", "POST policies/by-name/{name}", "PUT policies/by-name/{name}",
		"DELETE policies/{id}", "PATCH policies/{id}", "POST policies/{id}", "PUT policies/{id}", "PUT policy",
		"POST policy/confirm", "DELETE policy/groups/{group}/rules/{rule}", "PUT policy/groups/{group}/rules/{rule}",
		"POST policy/rollback", "GET secrets", "DELETE secrets/{name}", "PUT secrets/{name}", "POST service-accounts",
		"PUT service-accounts/", "DELETE service-accounts/{id}", "PUT service-accounts/{id}",
		"POST service-accounts/{id}/tokens", "DELETE service-accounts/{id}/tokens/{token_id}",
		"DELETE settings/log-format", "PUT settings/log-format", "DELETE settings/log-level", "PUT settings/log-level",
		"PUT settings/performance-mode", "POST settings/sso/providers", "DELETE settings/sso/providers/{id}",
		"PUT settings/sso/providers/{id}", "POST settings/sso/providers/{id}/test", "PUT settings/threat-intel",
		"DELETE settings/tls-intercept-ca", "PUT settings/tls-intercept-ca", "POST settings/tls-intercept-ca/activate",
		"POST settings/tls-intercept-ca/generate", "DELETE settings/tls-intercept-ca/next",
		"PUT settings/tls-intercept-ca/next", "POST settings/tls-intercept-ca/next/generate",
		"DELETE settings/tls-intercept-ca/previous", "POST settings/tls-intercept-ca/rollback",
		"POST support/sysdump/cluster", "POST support/sysdump/node", "POST threats/silences",
		"DELETE threats/silences/{id}"}},
	{{"socket"}, {
		"GET cluster/fleet", "GET local/keys", "POST local/keys/rotate", "POST local/keys/{kid}/retire",
		"POST local/root-key/rotate", "POST local/bundle-key/rotate", "POST local/api-ca/rotate",
		"POST local/login-links", "POST local/tokens"}},
};
// clang-format on

Result<identity::Subject> subject_named_by(const identity::Credentials &credentials)
{
	const std::string caller(*credentials.authorization);
	if (caller == "anonymous")
		return fail(ErrorKind::unauthenticated, "no token");
	return identity::Subject{.sub = "caller",
				 .roles =
					 caller == "none" ? std::vector<std::string>() : std::vector{caller}};
}

} // namespace

TEST_CASE("each route admits exactly the callers that its table names")
{
	static Routes routes;
	const RouteFixture fixture(
		[](Routes &, Services &services) { routes = daemon::daemon_routes(services); });
	const Router router(routes, {.authenticate = subject_named_by});
	std::map<std::string_view, std::vector<std::string_view>> expected;
	for (const Audience &audience : audiences)
		for (const std::string_view route : audience.routes)
			CHECK(expected.emplace(route, audience.callers).second);
	CHECK(expected.size() == routes.size());
	for (const Route &route : routes) {
		const std::string method = std::array{"GET", "PUT", "POST", "PATCH", "DELETE"}.at(
			static_cast<std::size_t>(route.method));
		constexpr std::string_view prefix = "/api/v1/";
		const std::string name = text(
			method, ' ', route.path.substr(route.path.starts_with(prefix) ? prefix.size() : 0));
		std::vector<std::string_view> admitted;
		for (const std::string_view caller : all_callers) {
			const Head head{{route.method,
					 std::string(route.path),
					 "",
					 {{"authorization", std::string(caller)}}},
					route.method,
					method,
					caller == "socket"};
			if (!router.decide(router.match(head), head).refusal)
				admitted.push_back(caller);
		}
		CAPTURE(name);
		CHECK(admitted == expected[name]);
	}
	routes.clear();
}

} // namespace neuwerk::api
