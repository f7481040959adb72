// Builds claims from GitHub's REST API, because GitHub issues no ID tokens.
#pragma once

#include "features/login/sso/claims.h"
#include "features/login/sso/sso.h"

namespace neuwerk::sso {

// `sub` is the numeric user id. `groups` has the user's organisations, and the teams as "organisation/team".
[[nodiscard]] Result<Claims> github_claims(const CodeFlow &flow, const std::string &access_token);

} // namespace neuwerk::sso
