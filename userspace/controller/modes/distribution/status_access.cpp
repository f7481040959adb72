// Authenticates requests to a data plane's status routes, which also accept the control plane's tokens.
#include "controller/modes/distribution/distribution_routes.h"
#include "controller/modes/distribution/trust_records.h"

namespace neuwerk::api {

namespace {

constexpr std::string_view status_paths[] = {"/cluster/status", "/api/v1/status", "/api/v1/stats",
					     "/api/v1/counters", "/api/v1/policy/status"};

Result<identity::Subject> authenticate_reader(const Request &request, const Services &services,
					      const daemon::Subscription &subscription,
					      const Authenticate &own)
{
	const identity::Credentials credentials{request.header("authorization"), request.header("cookie")};
	auto local = own(credentials);
	const auto trust = local ? nullptr : subscription.status().trust;
	if (!trust)
		return local;
	auto central = daemon::check_control_plane_token(
		*trust, identity::presented_token(credentials).value_or(""), services.now_ms());
	if (!central && central.error().kind == ErrorKind::not_found)
		return local;
	if (central && services.is_revoked && services.is_revoked(*central))
		return fail(ErrorKind::unauthenticated, "token revoked");
	return central;
}

} // namespace

void admit_control_plane_tokens(Routes &routes, Services &services, const daemon::Subscription &subscription,
				const Authenticate &own, const ServerOptions &options)
{
	for (Route &route : routes) {
		if (route.method != Method::get || route.access != Access::user ||
		    std::ranges::count(status_paths, route.path) == 0)
			continue;
		// The handler takes over the router's check, so no answer may bypass the handler.
		route.access = Access::open;
		route.recall = nullptr;
		route.quick = false;
		route.handle = [&services, &subscription, own, on_auth = options.on_auth,
				handle = std::move(route.handle)](const Call &call) {
			if (call.is_local)
				return handle(call);
			const auto reader = authenticate_reader(call.request, services, subscription, own);
			on_auth(reader ? AuthOutcome{"allow", "valid_token"}
				       : AuthOutcome{"deny", identity::denial_reason(reader.error())});
			return reader ? handle(call) : error_response(reader.error());
		};
	}
}

} // namespace neuwerk::api
