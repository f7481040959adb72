// Reads and checks the claims that a provider makes about a user.
#pragma once

#include "base/json_fields.h"

namespace neuwerk::sso {

namespace json = boost::json;
using Claims = json::object;

// `name` is a claim, or a path such as "realm_access.roles". Returns nullptr if the claim is missing.
[[nodiscard]] const json::value *find_claim(const Claims &claims, std::string_view name);
// Returns a string, number or boolean as text, and anything else as "".
[[nodiscard]] std::string claim_text(const Claims &claims, std::string_view name);
// Reads an array, the keys of an object, or a string with commas.
[[nodiscard]] std::vector<std::string> claim_list(const Claims &claims, std::string_view name);

struct ExpectedClaims {
	std::string issuer, client_id, nonce;
	std::int64_t now_s;
};
// Follows OpenID Connect Core, section 3.1.3.7.
[[nodiscard]] Result<> check_id_token(const Claims &claims, const ExpectedClaims &expected);
// Adds the claims that the ID token lacks. Fails if `userinfo` describes another user.
[[nodiscard]] Result<> add_userinfo(Claims &claims, Claims userinfo);

// Returns JSON without protocol secrets, short enough for a log line and a redirect.
[[nodiscard]] std::string displayed(Claims claims);

} // namespace neuwerk::sso
