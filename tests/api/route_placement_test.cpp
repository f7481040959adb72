// Checks which cluster member answers each route.
#include "api/route_fixture.h"
#include "daemon/daemon_fixture.h"
#include "base/text.h"
#include "store/records/node_settings.h"

#include <map>

using namespace neuwerk;
using namespace neuwerk::api;

static std::map<std::string, Placement> places_of_node_settings()
{
	using enum Placement;
	std::map<std::string, Placement> places;
	for (const records::NodeSetting &setting : records::node_settings())
		for (const std::string_view method : {"GET", "PUT", "DELETE"})
			places.emplace(text(method, " /api/v1/settings/", setting.name),
				       method == "GET" ? leader_or_stale : leader);
	return places;
}

namespace {

using enum Placement;
const std::map<Placement, std::vector<std::string_view>> expected_places = {
	// clang-format off
		{leader, {
			"PUT /api/v1/secrets/{name}", "DELETE /api/v1/secrets/{name}", "POST /api/v1/config",
			"POST /api/v1/config/adopt", "POST /api/v1/config/promote", "DELETE /api/v1/nodes/{name}",
			"POST /api/v1/config/rollback", "POST /api/v1/config/overrule", "PUT /api/v1/nodes/{name}/drained",
			"DELETE /api/v1/nodes/{name}/drained", "PUT /api/v1/nodes/{name}/revoked", "DELETE /api/v1/nodes/{name}/revoked",
			"GET /api/v1/audit/findings", "GET /api/v1/cluster/members", "GET /api/v1/policies/by-name/{name}",
			"GET /api/v1/policy/telemetry", "GET /api/v1/stats", "GET /api/v1/threats/findings",
			"POST /api/v1/cluster/administer/token-drop", "POST /api/v1/cluster/administer/token-list",
			"POST /api/v1/cluster/administer/token-reseal", "POST /api/v1/cluster/members/{node_id}/remove",
			"POST /api/v1/cluster/administer/ca-rotate", "POST /api/v1/cluster/administer/plan-clear",
			"PUT /api/v1/cluster/members/voters", "POST /api/v1/support/sysdump/cluster",
			"PUT /api/v1/policy", "POST /api/v1/policy/confirm", "POST /api/v1/policy/rollback", "PUT /api/v1/policy/groups/{group}/rules/{rule}",
			"PUT /api/v1/policies/by-name/{name}", "DELETE /api/v1/policies/{id}", "DELETE /api/v1/policy/groups/{group}/rules/{rule}",
			"POST /api/v1/integrations", "PUT /api/v1/integrations/{name}", "DELETE /api/v1/integrations/{name}",
			"POST /api/v1/service-accounts", "PUT /api/v1/service-accounts/", "PUT /api/v1/service-accounts/{id}",
			"DELETE /api/v1/service-accounts/{id}", "POST /api/v1/service-accounts/{id}/tokens",
			"DELETE /api/v1/service-accounts/{id}/tokens/{token_id}",
			"POST /api/v1/local/keys/rotate", "POST /api/v1/local/keys/{kid}/retire",
			"POST /api/v1/local/root-key/rotate", "POST /api/v1/local/bundle-key/rotate", "POST /api/v1/local/api-ca/rotate",
			"PUT /api/v1/settings/performance-mode", "PUT /api/v1/settings/threat-intel",
			"PUT /api/v1/settings/tls-intercept-ca", "DELETE /api/v1/settings/tls-intercept-ca",
			"POST /api/v1/settings/tls-intercept-ca/generate",
			"PUT /api/v1/settings/tls-intercept-ca/next", "POST /api/v1/settings/tls-intercept-ca/next/generate",
			"DELETE /api/v1/settings/tls-intercept-ca/next", "POST /api/v1/settings/tls-intercept-ca/activate",
			"POST /api/v1/settings/tls-intercept-ca/rollback", "DELETE /api/v1/settings/tls-intercept-ca/previous",
			"POST /api/v1/settings/sso/providers", "PUT /api/v1/settings/sso/providers/{id}",
			"DELETE /api/v1/settings/sso/providers/{id}", "POST /api/v1/settings/sso/providers/{id}/test",
			"PUT /api/v1/feeds/{name}", "PATCH /api/v1/feeds/{name}", "DELETE /api/v1/feeds/{name}", "POST /api/v1/feeds/{name}/refresh",
			"POST /api/v1/feeds/{name}/approve", "POST /api/v1/feed-previews", "PUT /api/v1/clients/{address}/label",
			"POST /api/v1/threats/silences", "DELETE /api/v1/threats/silences/{id}"}},
		{leader_or_stale, {
			"GET /api/v1/config/progress", "GET /api/v1/dns-cache", "GET /api/v1/integrations", "GET /api/v1/integrations/{name}",
			"GET /api/v1/local/keys", "GET /api/v1/policy", "GET /api/v1/policy/history", "GET /api/v1/policy/history/{revision}",
			"GET /api/v1/policy/groups/{group}/rules/{rule}", "GET /api/v1/service-accounts", "GET /api/v1/service-accounts/{id}/tokens",
			"GET /api/v1/settings/performance-mode", "GET /api/v1/settings/threat-intel",
			"GET /api/v1/settings/tls-intercept-ca", "GET /api/v1/settings/tls-intercept-ca/cert",
			"GET /api/v1/settings/tls-intercept-ca/bundle", "GET /api/v1/feeds", "GET /api/v1/feeds/{name}",
			"GET /api/v1/settings/tls-intercept-ca/bundle/{state}", "GET /api/v1/auth/affected-tokens",
			"GET /api/v1/settings/sso/providers", "GET /api/v1/settings/sso/providers/{id}",
			"GET /api/v1/threats/feeds/status", "GET /api/v1/threats/silences", "GET /api/v1/secrets"}},
		{here, {
			"GET /api/v1/history", "GET /api/v1/history/local", "GET /api/v1/clients", "GET /api/v1/clients/{address}", "GET /api/v1/node",
			"GET /api/v1/clients/{address}/summary", "GET /api/v1/traffic/talkers", "GET /api/v1/changes", "GET /api/v1/changes/local",
			"GET /api/v1/auth/sessions", "DELETE /api/v1/auth/sessions/{id}", "GET /api/v1/auth/user-names",
			"GET /api/v1/logs/status", "GET /api/v1/traffic/history", "GET /api/v1/traffic/denied", "GET /api/v1/dns/queries", "GET /api/v1/policy/rules",
			"GET /api/v1/policy/presets", "GET /api/v1/policy/rule-hits/local", "GET /api/v1/policy/suggestions", "POST /api/v1/policy/lint", "POST /api/v1/policy/merge", "POST /api/v1/policy/propose",
			"GET /api/v1/cluster/records", "POST /api/v1/cluster/merge", "POST /api/v1/cluster/acknowledge",
			"DELETE /api/v1/cluster/records/members/{name}", "POST /api/v1/captures", "GET /api/v1/captures/{id}", "DELETE /api/v1/captures/{id}",
			"GET /api/v1/fabrics", "POST /api/v1/fabrics/{name}/keys/{verb}", "POST /api/v1/events", "GET /api/v1/events/stream",
			"GET /api/v1/blocks", "GET /api/v1/caches/{name}/{key}", "PUT /api/v1/caches/{name}/{key}",
			"DELETE /api/v1/caches/{name}/{key}", "GET /cluster", "GET /api/v1/cluster/fleet",
			"GET /cluster/nodes", "GET /cluster/status", "POST /reload", "GET /api/v1/config", "GET /api/v1/config/hash",
			"GET /api/v1/feed-catalogue", "GET /api/v1/node/drain", "PUT /api/v1/node/drain", "DELETE /api/v1/node/drain",
			"GET /api/v1/pair", "POST /api/v1/pair/handover", "POST /api/v1/pair/resume", "GET /api/v1/cluster/member-config", "GET /api/v1/audit/findings/local",
			"GET /api/v1/auth/sso/providers", "GET /api/v1/auth/sso/{id}/callback", "GET /api/v1/auth/sso/{id}/start",
			"GET /api/v1/auth/sso/{id}/logout", "POST /api/v1/auth/link-login", "POST /api/v1/local/login-links",
			"GET /api/v1/auth/whoami", "POST /api/v1/auth/logout", "POST /api/v1/auth/token-login",
			"GET /api/v1/cluster/labels", "GET /api/v1/kubernetes/watches", "GET /api/v1/cluster/info", "GET /api/v1/cluster/info/stream", "POST /api/v1/cluster/backup",
			"POST /api/v1/cluster/administer/cert-renew", "POST /api/v1/cluster/administer/ca-show",
			"GET /health", "GET /ready", "GET /api/v1/counters", "GET /api/v1/events", "GET /api/v1/dns/grants", "GET /api/v1/dns/explain",
			"GET /api/v1/flows", "GET /api/v1/limits", "GET /api/v1/nat", "GET /api/v1/openapi.json",
			"GET /api/v1/status", "GET /api/v1/wiretap/stream", "POST /api/v1/local/tokens",
			"GET /api/v1/policy/status", "GET /api/v1/policy/telemetry/local", "POST /api/v1/policy/diff",
			"POST /api/v1/policy/explain", "POST /api/v1/policy/replay", "POST /api/v1/policy/test", "POST /api/v1/policy/validate",
			"GET /ready/dataplane", "GET /api/v1/threats/findings/local", "POST /api/v1/support/sysdump/node",
			// There is only one policy, so these find nothing on any member.
			"GET /api/v1/policies", "POST /api/v1/policies", "PUT /api/v1/policies", "PATCH /api/v1/policies",
			"DELETE /api/v1/policies", "GET /api/v1/policies/{id}", "POST /api/v1/policies/{id}",
			"PUT /api/v1/policies/{id}", "PATCH /api/v1/policies/{id}", "POST /api/v1/policies/by-name/{name}",
			"PATCH /api/v1/policies/by-name/{name}", "DELETE /api/v1/policies/by-name/{name}"}},
	// clang-format on
};

} // namespace

TEST_CASE("every route declares which member answers it")
{
	using enum Placement;
	auto places = places_of_node_settings();
	for (const auto &[placement, names] : expected_places)
		for (const std::string_view name : names)
			places.emplace(name, placement);
	static Routes routes; // RouteFixture takes a function, which captures nothing
	const RouteFixture bench(
		[](Routes &, Services &services) { routes = neuwerk::daemon::daemon_routes(services); });
	CHECK(routes.size() == places.size());
	for (const Route &route : routes) {
		constexpr std::array<std::string_view, 5> methods{"GET", "PUT", "POST", "PATCH", "DELETE"};
		const std::string name =
			text(methods[static_cast<std::size_t>(route.method)], " ", route.path);
		CAPTURE(name);
		const auto place = places.find(name);
		REQUIRE(place != places.end()); // add a new route to the lists above
		CHECK(place->second == route.placement);
	}
	routes.clear();
}
