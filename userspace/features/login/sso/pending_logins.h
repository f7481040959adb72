// Keeps the logins that a browser has started in a cookie, so that any node can take the callback.
//
// The state, the nonce and the PKCE verifier are hashes of the cookie's entry, which contains a random
// secret. An altered entry matches none of them, so the cookie needs no key that the nodes would share.
#pragma once

#include "features/login/sso/refusal.h"

#include <cstdint>
#include <vector>

namespace neuwerk::sso {

inline constexpr std::int64_t login_timeout_s = 600;

struct PendingLogin {
	std::string state, nonce, pkce_verifier;
	std::string next; // the path that the browser opens after the login
};

// Returns "/" unless `next` is a path on this site.
[[nodiscard]] std::string local_path(std::string_view next);

// Several tabs can log in at once. The oldest entry is dropped when the cookie is full.
class PendingLogins {
public:
	explicit PendingLogins(std::string_view cookie_header);

	[[nodiscard]] PendingLogin add(std::string_view provider_id, std::string_view next,
				       std::int64_t now_s);
	[[nodiscard]] Outcome<PendingLogin> take(std::string_view provider_id, std::string_view state,
						 std::int64_t now_s);
	[[nodiscard]] std::string set_cookie_header() const;

private:
	std::vector<std::string> entries_; // JSON objects, newest first
};

} // namespace neuwerk::sso
