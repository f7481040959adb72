// Reads the settings of an SSO provider from a request, and declares the routes that manage providers.
#pragma once

#include "api/handling/services.h"
#include "api/handling/stored_integrations.h"

namespace neuwerk::api {

// The body of POST; id and times are left empty.
[[nodiscard]] Result<SsoProvider> read_new_provider(std::string_view body, const crypto::SealingKey &sealing);

// Applies the body of PUT as a patch. An absent key keeps its value, and "" clears a URL or claim. A blank
// required string is ignored. Lists are replaced.
[[nodiscard]] Result<SsoProvider> patch_provider(SsoProvider provider, std::string_view body,
						 const crypto::SealingKey &sealing);

void add_sso_routes(Routes &routes, Services &services);

} // namespace neuwerk::api
