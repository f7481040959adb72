// Maps JSON names to the fields of an SSO provider, for requests, records and responses.
#pragma once

#include "base/json_body/json_body.h"
#include "store/records/sso_record.h"

#include <utility>

namespace neuwerk::records {

template <typename Value>
using SsoField = std::pair<std::string_view, Value SsoProvider::*>;

// "" in a patch clears them.
inline constexpr SsoField<std::optional<std::string>> sso_urls[] = {
	{"issuer_url", &SsoProvider::issuer_url},
	{"authorization_url", &SsoProvider::authorization_url},
	{"token_url", &SsoProvider::token_url},
	{"userinfo_url", &SsoProvider::userinfo_url},
};
inline constexpr SsoField<std::optional<std::string>> sso_claims[] = {
	{"email_claim", &SsoProvider::email_claim},
	{"groups_claim", &SsoProvider::groups_claim},
};

inline constexpr SsoField<std::vector<std::string>> sso_lists[] = {
	{"scopes", &SsoProvider::scopes},
	{"admin_subjects", &SsoProvider::admin_subjects},
	{"admin_groups", &SsoProvider::admin_groups},
	{"admin_email_domains", &SsoProvider::admin_email_domains},
	{"readonly_subjects", &SsoProvider::readonly_subjects},
	{"readonly_groups", &SsoProvider::readonly_groups},
	{"readonly_email_domains", &SsoProvider::readonly_email_domains},
	{"allowed_email_domains", &SsoProvider::allowed_email_domains},
	{"cluster_view_groups", &SsoProvider::cluster_view_groups},
};

inline constexpr std::string_view sso_kinds[] = {"google", "github", "generic-oidc"};
inline constexpr std::string_view sso_roles[] = {"admin", "readonly"};

// Reads the settings that requests and records have in common, and that older records lack.
void read_login_options(json_body::Fields &fields, SsoProvider &provider);

} // namespace neuwerk::records
