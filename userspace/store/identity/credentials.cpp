// Where a request carries its token, who may write, and what a refusal is called in the metrics; needs no
// Store.
#include "store/identity/identity.h"

#include "base/error_cause.h"
#include "base/spelling.h"

#include <algorithm>
#include <optional>

namespace neuwerk::identity {

namespace {

constexpr std::string_view cookie_name = "neuwerk_auth";

// The second word, when the first is "Bearer" in any case; nullopt: another scheme, or no token.
std::optional<std::string_view> bearer_token(std::string_view authorization)
{
	const std::string_view written = trimmed(authorization);
	const std::size_t end = written.find_first_of(blanks);
	if (end == std::string_view::npos || lower(written.substr(0, end)) != "bearer")
		return std::nullopt;
	std::string_view token = trimmed(written.substr(end));
	for (const char blank : blanks) // find_first_of() would call memchr() for each byte of the token.
		token = token.substr(0, token.find(blank));
	return token;
}

// The first pair of that name; nullopt where there is none or it is empty (a browser after logout).
std::optional<std::string_view> cookie_token(std::string_view cookie)
{
	while (!cookie.empty()) {
		const std::size_t end = cookie.find(';');
		const std::string_view pair = trimmed(cookie.substr(0, end));
		cookie = end == std::string_view::npos ? std::string_view{} : cookie.substr(end + 1);
		const std::size_t equals = pair.find('=');
		if (equals == std::string_view::npos || pair.substr(0, equals) != cookie_name)
			continue;
		const std::string_view value = pair.substr(equals + 1);
		return value.empty() ? std::nullopt : std::optional(value);
	}
	return std::nullopt;
}

} // namespace

bool Subject::has_role(std::string_view role) const
{
	return std::ranges::any_of(roles, [role](const auto &each) { return lower(each) == role; });
}

bool Subject::is_admin() const
{
	return has_role("admin");
}

Creators creators_with(const Subject &caller)
{
	if (caller.token_id.empty())
		return {};
	Creators all = caller.creators;
	all.insert(all.begin(), {caller.sub, caller.token_id, caller.issued_s});
	all.resize(std::min(all.size(), creator_limit_count));
	return all;
}

Result<std::string_view> presented_token(const Credentials &credentials)
{
	if (credentials.authorization)
		if (const auto token = bearer_token(*credentials.authorization))
			return *token;
	if (credentials.cookie)
		if (const auto token = cookie_token(*credentials.cookie))
			return *token;
	if (credentials.authorization)
		return fail(ErrorKind::unauthenticated, "invalid authorization scheme",
			    ErrorCause::invalid_scheme);
	return fail(ErrorKind::unauthenticated, "missing bearer token", ErrorCause::missing_token);
}

std::string_view denial_reason(const Error &error)
{
	if (error.cause == ErrorCause::missing_token)
		return "missing_token";
	if (error.cause == ErrorCause::invalid_scheme)
		return "invalid_scheme";
	if (error.kind != ErrorKind::unauthenticated || error.cause == ErrorCause::unusable_keyset)
		return "keyset_error";
	return "invalid_token";
}

} // namespace neuwerk::identity
