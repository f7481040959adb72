// Reads and writes the cookie neuwerk_sso, which has base64url entries separated by dots.
#include "features/login/sso/pending_logins.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "base/crypto/crypto.h"
#include "features/login/sso/form.h"

#include <algorithm>

namespace neuwerk::sso {

namespace {

constexpr std::string_view cookie_prefix = "neuwerk_sso=";
constexpr std::size_t cookie_limit_bytes = 1024, next_limit_bytes = 512, login_secret_bytes = 32;

std::string derived(std::string_view entry, std::string_view purpose)
{
	return crypto::to_base64url(crypto::hmac_sha256(entry, purpose));
}

PendingLogin login_of(std::string_view entry, std::string_view next)
{
	return {derived(entry, "state"), derived(entry, "nonce"), derived(entry, "pkce"), local_path(next)};
}

} // namespace

// Browsers read a backslash as a slash and drop tabs, which would turn a path into "//host".
std::string local_path(std::string_view next)
{
	const auto is_allowed = [](char c) { return c > ' ' && c <= '~' && c != '\\' && c != '"'; };
	const bool is_local = next.starts_with('/') && !next.starts_with("//") &&
			      next.size() <= next_limit_bytes && std::ranges::all_of(next, is_allowed);
	return std::string(is_local ? next : "/");
}

PendingLogins::PendingLogins(std::string_view cookie_header)
{
	for (const std::string &cookie : split_list(cookie_header, ';')) {
		if (!cookie.starts_with(cookie_prefix))
			continue;
		for (const std::string &encoded :
		     split_list(cookie.substr(cookie_prefix.size(), cookie_limit_bytes), '.'))
			if (auto entry = crypto::from_base64url(encoded))
				entries_.push_back(std::move(*entry));
	}
}

PendingLogin PendingLogins::add(std::string_view provider_id, std::string_view next, std::int64_t now_s)
{
	const boost::json::object entry{
		{"provider", provider_id},
		{"next", local_path(next)},
		{"expires_s", now_s + login_timeout_s},
		{"secret", crypto::to_base64url(crypto::random_bytes(login_secret_bytes))}};
	entries_.insert(entries_.begin(), boost::json::serialize(entry));
	return login_of(entries_.front(), next);
}

Outcome<PendingLogin> PendingLogins::take(std::string_view provider_id, std::string_view state,
					  std::int64_t now_s)
{
	if (entries_.empty())
		return refuse(
			401, "missing_state_cookie",
			"missing sso state cookie: the login has ended or began at another address. Log in "
			"again. Behind a reverse proxy, pass on the Host header or set http.external_url");
	const auto found = std::ranges::find_if(entries_, [&](const std::string &entry) {
		return crypto::equal_in_constant_time(derived(entry, "state"), state);
	});
	if (found == entries_.end())
		return refuse(401, "state_mismatch", "invalid sso state");
	const std::string entry = std::move(*found);
	entries_.erase(found);
	json_fields::Reader fields(entry, "sso state");
	if (fields.text("provider") != provider_id)
		return refuse(401, "provider_mismatch", "sso provider mismatch");
	if (fields.number("expires_s") <= now_s)
		return refuse(401, "state_expired", "expired sso state");
	return login_of(entry, fields.text("next"));
}

// With SameSite=Strict, the browser would withhold the cookie when the provider redirects it back.
std::string PendingLogins::set_cookie_header() const
{
	std::string value;
	for (const std::string &entry : entries_)
		if (const std::string encoded = crypto::to_base64url(entry);
		    value.size() + encoded.size() < cookie_limit_bytes)
			value += text(value.empty() ? "" : ".", encoded);
	return text(cookie_prefix, value, "; Max-Age=", value.empty() ? 0 : login_timeout_s,
		    "; HttpOnly; Secure; SameSite=Lax; Path=/api/v1/auth/sso/");
}

} // namespace neuwerk::sso
