// Runs the OAuth 2.0 authorization code flow against an OpenID Connect provider or GitHub.
#pragma once

#include "features/login/sso/sso_endpoints.h"
#include "features/login/sso/pending_logins.h"

namespace neuwerk::sso {

using api::SsoEndpoints, api::SsoProvider;

struct User {
	std::string subject, display_name, role;
	bool may_view_cluster;
	std::string id_token = {};
};

struct CodeFlow {
	const SsoProvider &provider;
	SsoEndpoints endpoints;
	std::string redirect_uri;
	PendingLogin login;
};

// Returns the provider's page at which the user logs in.
[[nodiscard]] std::string authorization_url(const CodeFlow &flow);

struct Grant {
	std::string code, client_secret;
};
// Exchanges the code, verifies the answer and chooses the role. Blocks while it queries the provider.
[[nodiscard]] Outcome<User> authenticate(const CodeFlow &flow, const Grant &grant, std::int64_t now_s);

} // namespace neuwerk::sso
