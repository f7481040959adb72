// Tests the lifetime and the size of the cookie that holds started logins.
#include "features/login/sso/pending_logins.h"

#include <doctest/doctest.h>

namespace neuwerk::sso {

TEST_CASE("a started login is valid for one provider and for ten minutes")
{
	PendingLogins started("");
	const PendingLogin login = started.add("corp", "/policy", 1000);
	const auto take = [&](std::string_view provider, std::int64_t now_s) {
		const auto taken = PendingLogins("other=1; " + started.set_cookie_header())
					   .take(provider, login.state, now_s);
		return taken ? taken->pkce_verifier : std::string(taken.error().reason);
	};
	CHECK(take("corp", 1599) == login.pkce_verifier);
	CHECK(take("corp", 1600) == "state_expired");
	CHECK(take("other", 1000) == "provider_mismatch");
	CHECK(login.pkce_verifier != login.state);
	CHECK(login.pkce_verifier != login.nonce);
}

TEST_CASE("abandoned logins do not fill the cookie")
{
	const std::string provider(36, 'p'), next = '/' + std::string(511, 'a');
	std::string cookie = "neuwerk_sso=damaged!..", state;
	for (int tab = 0; tab < 50; tab++) {
		PendingLogins logins(cookie);
		state = logins.add(provider, next, 1'800'000'000).state;
		cookie = logins.set_cookie_header();
	}
	CHECK(cookie.size() < 1200);
	CHECK(PendingLogins(cookie).take(provider, state, 0).value().next == next);
}

} // namespace neuwerk::sso
