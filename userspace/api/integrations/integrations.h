// Declares the routes for external systems: SSO providers, Kubernetes and threat intelligence.
#pragma once

#include "api/handling/services.h"

namespace neuwerk::api {

// clang-format off
void add_sso_routes(Routes &routes, Services &services);               // SSO providers
void add_integrations_routes(Routes &routes, Services &services);      // Kubernetes integrations
void add_threats_routes(Routes &routes, Services &services);           // threat findings, silences and feeds
// clang-format on

} // namespace neuwerk::api
