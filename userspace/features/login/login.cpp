// Connects the login methods to the sessions and the API.
#include "features/login/login.h"

#include "controller/modes/raft/cluster_node.h"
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

void Login::add_metrics(MetricsPage &page) const
{
	sso_.add_metrics(page);
}

} // namespace neuwerk::daemon
