// Tests the advice that follows an error which the user can fix.
#include "base/error_cause.h"
#include "client/token_claims.h"
#include "test_world.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

// {"sub":"alice","exp":1700000000,"roles":["readonly"]} and {"sub":"bob","exp":1900000000,"roles":["admin"]}
const std::string old_token =
	"eyJhbGciOiJFZERTQSJ9.eyJzdWIiOiJhbGljZSIsImV4cCI6MTcwMDAwMDAwMCwicm9sZXMiOlsicmVhZG9ubHkiXX0.c2ln";
const std::string good_token =
	"eyJhbGciOiJFZERTQSJ9.eyJzdWIiOiJib2IiLCJleHAiOjE5MDAwMDAwMDAsInJvbGVzIjpbImFkbWluIl19.c2ln";
constexpr std::int64_t now_s = 1'800'000'000;

std::string advice(ErrorKind kind, const std::string &what, const Target &target, ErrorCause cause = {})
{
	return advice_on({kind, what, cause}, target, now_s);
}

} // namespace

TEST_CASE("the claims of a token give its subject, expiry and role")
{
	const auto claims = read_claims(old_token);
	REQUIRE(claims);
	CHECK(claims->sub == "alice");
	CHECK(claims->end_s == 1'700'000'000);
	CHECK_FALSE(claims->is_of_admin);
	CHECK(read_claims(good_token)->is_of_admin);
	for (const char *none : {"", "a", "a.b.c", "..", "a.!.c", "a.e30"})
		CHECK_FALSE(read_claims(none));
}

TEST_CASE("a refusal over HTTPS explains what is wrong with the token")
{
	const std::string server = "https://10.0.0.1:8443";
	const auto refused = [&](const std::string &token) {
		return advice(ErrorKind::unauthenticated, "jwt expired", {.server = server, .token = token});
	};
	CHECK(refused("").starts_with("no token was sent: use --token-file, $NEUWERK_TOKEN, or "));
	CHECK(refused(old_token).starts_with("the token of alice expired at 2023-11-14T22:13:20Z; "));
	const Target as_bob{.server = server, .token = good_token};
	CHECK(advice(ErrorKind::unauthenticated, "unknown jwt kid", as_bob, ErrorCause::unknown_signing_key)
		      .starts_with("the token of bob may be for another appliance; "));
	for (const char *cause : {"token revoked", "user disabled"})
		CHECK(advice(ErrorKind::unauthenticated, cause, as_bob)
			      .starts_with("the token of bob was rejected; "));
	CHECK(refused("e30.eyJzdWIiOiI3Iiwic2FfaWQiOiI3In0.c2ln") // {"sub":"7","sa_id":"7"}
		      .ends_with("`neuwerkctl token mint 7`"));
	CHECK(refused("opaque").starts_with("the token is truncated or malformed; "));
	CHECK(advice(ErrorKind::forbidden, "admin role required", {.server = server, .token = old_token}) ==
	      "the token of alice is read-only");
	CHECK(advice(ErrorKind::forbidden, "no", {.server = server, .token = good_token}).empty());
	CHECK(advice(ErrorKind::unauthenticated, "its certificate is not trusted", {.server = server},
		     ErrorCause::untrusted_certificate)
		      .empty());
}

TEST_CASE("only an unreachable appliance gets advice on what to try next")
{
	const std::string silent = "cannot connect to https://fw: Connection refused";
	CHECK(advice(ErrorKind::unavailable, silent, {.server = "https://fw"}, ErrorCause::connect_failed) ==
	      "port 443 was used, but neuwerkd listens on 8443 by default: try --server fw:8443");
	CHECK(advice(ErrorKind::unavailable, silent, {.server = "https://[::1]"}, ErrorCause::connect_failed)
		      .ends_with(" [::1]:8443"));
	CHECK(advice(ErrorKind::unavailable, silent, {.server = "https://[::1]:1"},
		     ErrorCause::connect_failed)
		      .empty());
	CHECK(advice(ErrorKind::unavailable, silent, {.server = "https://fw:8443"},
		     ErrorCause::connect_failed)
		      .empty());
	const Target local{.socket = default_socket};
	CHECK(advice(ErrorKind::unavailable, "neuwerkd is not running: there is no socket", local,
		     ErrorCause::daemon_not_answering)
		      .starts_with("check `systemctl status neuwerkd`"));
	CHECK(advice(ErrorKind::unavailable, "neuwerkd runs (pid 7) and does not answer", local,
		     ErrorCause::daemon_not_answering)
		      .starts_with("check `systemctl status neuwerkd`"));
	const Error absent{ErrorKind::unavailable, "neuwerkd is not running: there is no socket",
			   ErrorCause::daemon_not_answering};
	CHECK(advice_on(absent, local, now_s, false).starts_with("it is not installed on this host; "));
	for (const Target &asked : {local, Target{.server = "https://fw:8443"}})
		CHECK(advice(ErrorKind::unavailable, "cluster api status 503: leader unknown", asked,
			     ErrorCause::no_leader)
			      .contains("`neuwerkctl cluster info`"));
	CHECK(advice(ErrorKind::forbidden, "may not open /x: permission denied", local,
		     ErrorCause::socket_forbidden)
		      .starts_with("use sudo, or "));
	CHECK(advice(ErrorKind::unavailable, "performance mode is disabled", local).empty());
	CHECK(advice(ErrorKind::conflict, "no", local).empty());
}
