// Defines the stored settings of an SSO provider.
//
//   auth/sso/providers/item/<id>   the record; the client secret is sealed
#pragma once

#include "base/result.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::records {

// Concurrent creations may exceed it by one each.
inline constexpr std::size_t sso_provider_limit_count = 256;
inline constexpr std::int64_t sso_session_ttl_max_s = 2'592'000; // 30 days
inline constexpr std::string_view client_secret_basic = "client_secret_basic";
inline constexpr std::string_view client_secret_post = "client_secret_post";

// Strings are stored verbatim, because Terraform compares them. The login trims surrounding blanks.
struct SsoProvider {
	std::string id; // UUID
	std::string created_at, updated_at;
	std::string name;
	std::string kind; // google, github, generic-oidc
	bool is_enabled = true;
	std::int64_t display_order = 0; // 32 bits, signed
	std::optional<std::string> issuer_url, authorization_url, token_url, userinfo_url;
	std::string client_id;
	std::string client_secret_envelope; // crypto::seal
	std::vector<std::string> scopes;
	bool pkce_required = true;
	std::string subject_claim = "sub";
	std::optional<std::string> email_claim; // none: a login falls back to "email"
	std::optional<std::string> groups_claim;
	std::string default_role = "readonly"; // admin, readonly
	// Unless it is true, the default role `readonly` gives only `monitor`. It is empty until it is set.
	std::optional<bool> default_reads_clients;
	std::vector<std::string> admin_subjects, admin_groups, admin_email_domains;
	std::vector<std::string> readonly_subjects, readonly_groups, readonly_email_domains;
	std::vector<std::string> allowed_email_domains, cluster_view_groups;
	std::int64_t session_ttl_s = 28'800;
	std::string token_auth_method = "auto"; // or client_secret_basic, client_secret_post
	bool trusts_unverified_email = false;
	std::optional<bool> requires_role_mapping; // none: true where anyone can get an account
	bool logs_out_at_provider = false;
	std::optional<std::string> ca_pem;
};

[[nodiscard]] std::string sso_provider_key(std::string_view id);
// Fails with corrupt, naming `key`.
[[nodiscard]] Result<SsoProvider> sso_provider_of(std::string_view key, std::string_view record);
[[nodiscard]] std::string record_of(const SsoProvider &provider);
[[nodiscard]] std::string view_of(const SsoProvider &provider); // never the secret

} // namespace neuwerk::records
