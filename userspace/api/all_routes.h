// What each noun adds to the table of routes; one routes_*.cpp per line.
#pragma once

#include "api/api.h"
#include "api/integrations/integrations.h"

namespace neuwerk::api {

// clang-format off
void add_service_accounts_routes(Routes &routes, Services &services);  // service accounts and their tokens
void add_keys_routes(Routes &routes, Services &services);              // the signing keys (local socket)
void add_policy_routes(Routes &routes, Services &services);            // the policy singleton and everything about it
void add_policy_rule_routes(Routes &routes, Services &services);       // one rule of it
void add_legacy_policy_routes(Routes &routes, Services &services);     // the routes that the published Terraform provider calls
void add_settings_routes(Routes &routes, Services &services);          // performance mode and threat-intel settings
void add_node_settings_routes(Routes &routes, Services &services);     // the settings that every node obeys
void add_secrets_routes(Routes &routes, Services &services);           // secrets that a configuration refers to
void add_limits_routes(Routes &routes, Services &services);            // the bounds that a client may meet
// clang-format on

// GET /api/v1/openapi.json, of all routes so far and itself.
void add_openapi_route(Routes &routes);

} // namespace neuwerk::api
