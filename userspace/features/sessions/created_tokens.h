// Finds the service account tokens that were created with a token or by a user, directly or through others.
#pragma once

#include "store/identity/identity.h"

namespace neuwerk::daemon {

struct TokenOrigin {
	std::string token_id; // empty: all tokens of `sub`
	std::string sub;      // of the token, if it is known
};

// Both lists omit the tokens that are revoked or have expired.
struct CreatedTokens {
	std::vector<identity::TokenMeta> certain;
	std::vector<identity::TokenMeta> possible; // Their records name the creator, but not its token.
};

[[nodiscard]] Result<CreatedTokens> find_created_tokens(const state::Store &store, const TokenOrigin &origin,
							std::int64_t now_ms);

// Returns few enough lines for the headers of a response. Each starts with `whose`.
[[nodiscard]] std::vector<std::string> kept_token_warnings(const std::vector<identity::TokenMeta> &tokens,
							   std::string_view whose);

} // namespace neuwerk::daemon
