// Declares the routes of control planes and data planes.
#pragma once

#include "api/http/server.h"
#include "controller/policy/policy_component.h"
#include "controller/modes/distribution/control_plane.h"
#include "controller/modes/distribution/subscription.h"

namespace neuwerk::api {

// The routes of a role whose pointer is null answer 404.
void add_distribution_routes(Routes &routes, Services &services, daemon::PolicyComponent &policy,
			     daemon::ControlPlane *control_plane, const daemon::Subscription *subscription);

// For the admin listener on loopback: the distribution routes that change nothing need no token.
void open_distribution_reads(Routes &routes, bool is_data_plane);

// Lets the status routes of a data plane accept the control plane's tokens besides those that `own` accepts.
// All other routes keep refusing them.
void admit_control_plane_tokens(Routes &routes, Services &services, const daemon::Subscription &subscription,
				const Authenticate &own, const ServerOptions &options);

} // namespace neuwerk::api
