// Decides which role a user gets. The first matching step decides:
//
// 1. If allowed_email_domains is set, a user without a verified address in one of them is refused.
// 2. admin_subjects, then readonly_subjects.
// 3. admin_groups, then readonly_groups.
// 4. admin_email_domains, then readonly_email_domains. An unverified address in such a domain is refused.
// 5. default_role, unless the provider requires a role mapping.
//
// Without the groups claim, steps 4 and 5 give at most `readonly` if readonly_groups is set.
#pragma once

#include "features/login/sso/claims.h"
#include "features/login/sso/sso.h"

namespace neuwerk::sso {

[[nodiscard]] Outcome<User> map_user(const SsoProvider &provider, const Claims &claims);

// Returns whether these claims give a role that further claims could not reduce.
[[nodiscard]] bool has_safe_role(const SsoProvider &provider, const Claims &claims);

[[nodiscard]] bool uses_groups(const SsoProvider &provider);
[[nodiscard]] bool uses_email(const SsoProvider &provider);
// Returns true if the provider's settings refer to a claim that is missing.
[[nodiscard]] bool lacks_claims(const SsoProvider &provider, const Claims &claims);

} // namespace neuwerk::sso
