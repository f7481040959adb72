// Finds the endpoints of an SSO provider, and sends requests to them.
#pragma once

#include "api/handling/handling.h"
#include "api/handling/stored_integrations.h"

namespace neuwerk::api {

inline constexpr std::string_view google_issuer = "https://accounts.google.com";

// An endpoint that the provider lacks is empty.
struct SsoEndpoints {
	std::string issuer, authorization, token, userinfo, jwks, end_session;
	bool lists_secret_post = true; // The provider announces client_secret_post.
};

[[nodiscard]] bool uses_discovery(const SsoProvider &provider);
// A URL in the provider's settings overrides the discovered or built-in one.
[[nodiscard]] Result<SsoEndpoints> discover_endpoints(const SsoProvider &provider);

[[nodiscard]] OutboundRequest provider_request(const SsoProvider &provider, const std::string &url);
// Returns the body of a response with status 200.
[[nodiscard]] Result<std::string> get_from_provider(const SsoProvider &provider, const std::string &url,
						    std::string_view access_token = {});

[[nodiscard]] bool is_google(const SsoProvider &provider);
// Returns whether a user who is in none of its lists is refused.
[[nodiscard]] bool requires_mapping(const SsoProvider &provider);
// Returns the role of an admitted user who is in no list.
[[nodiscard]] std::string_view unmapped_role(const SsoProvider &provider);

} // namespace neuwerk::api
