// Connects the login methods to the sessions and the API.
#include "features/login/login.h"

#include "base/printable.h"
#include "base/text.h"
#include "controller/modes/raft/cluster_node.h"
#include "features/login/sso/sso_endpoints.h"
#include "features/login/sso/sso_provider.h"
#include "features/sessions/sessions.h"

namespace neuwerk::daemon {

Login::Login(Context &context, ClusterNode &cluster, Sessions &sessions, Users &users)
    : cluster_(cluster), login_(sessions), links_(context, login_), sso_(context, login_, users)
{
	sessions.on_login([this] {
		if (has_store_)
			links_.record_login(cluster_.store());
	});
}

Result<> Login::start(Phase phase)
{
	has_store_ = phase >= Phase::connect;
	return {};
}

void Login::add_routes(api::Routes &routes, api::Services &services)
{
	api::add_sso_routes(routes, services);
	links_.add_routes(routes, services);
	sso_.add_routes(routes, services);
}

void Login::add_checks(Checks &checks) const
{
	if (!has_store_)
		return;
	const auto providers = api::sso_providers(cluster_.store()).value_or(std::vector<api::SsoProvider>());
	const auto undecided = std::ranges::find_if(providers, [](const api::SsoProvider &each) {
		return each.is_enabled && !each.default_reads_clients && !api::requires_mapping(each) &&
		       api::unmapped_role(each) == "monitor";
	});
	if (undecided != providers.end())
		checks.push_back({.name = "sso_default_role",
				  .ok = true,
				  .detail = text("the provider ", printable(undecided->name),
						 " admits users without a role mapping, and they see no data "
						 "about clients: set "
						 "default_role_reads_clients or require_role_mapping with "
						 "`neuwerkctl sso provider update ",
						 undecided->id, '`'),
				  .gating = false,
				  .is_warning = true});
}

void Login::add_metrics(MetricsPage &page) const
{
	sso_.add_metrics(page);
}

} // namespace neuwerk::daemon
