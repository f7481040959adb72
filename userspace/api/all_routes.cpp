// Builds the route table from the routes of each resource.
#include "api/all_routes.h"

#include "api/remembered_answers.h"
#include "api/stale_writes.h"

namespace neuwerk::api {

Routes all_routes(Services &services, Routes more)
{
	Routes routes;
	add_service_accounts_routes(routes, services);
	add_keys_routes(routes, services);
	add_policy_routes(routes, services);
	add_policy_rule_routes(routes, services);
	add_legacy_policy_routes(routes, services);
	add_settings_routes(routes, services);
	add_node_settings_routes(routes, services);
	add_secrets_routes(routes, services);
	add_limits_routes(routes, services);
	std::ranges::move(more, std::back_inserter(routes));
	refuse_stale_writes(routes, services.store);
	remember_answers(routes, services);
	add_openapi_route(routes); // last: it describes the others
	return routes;
}

} // namespace neuwerk::api
