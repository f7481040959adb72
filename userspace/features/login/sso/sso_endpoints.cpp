// Implements OpenID Connect Discovery, and lists the default endpoints of Google and GitHub.
#include "features/login/sso/sso_endpoints.h"

#include "base/json_fields.h"
#include "base/printable.h"
#include "base/spelling.h"
#include "base/text.h"

namespace neuwerk::api {

namespace {

constexpr long provider_timeout_ms = 10'000;
constexpr std::string_view discovery_path = "/.well-known/openid-configuration";

// Operators also paste the address of the discovery document, and add or omit a trailing slash.
std::string_view issuer_root(std::string_view url)
{
	if (url.ends_with(discovery_path))
		url.remove_suffix(discovery_path.size());
	return url.substr(0, url.find_last_not_of('/') + 1);
}

Result<SsoEndpoints> read_discovery(const SsoProvider &provider)
{
	const std::string_view root = issuer_root(trimmed(provider.issuer_url));
	const std::string url = text(root, discovery_path);
	const auto body = get_from_provider(provider, url);
	if (!body)
		return fail(ErrorKind::unavailable, "OIDC discovery failed: " + body.error().what);
	json_fields::Reader fields(*body, url);
	SsoEndpoints endpoints{fields.text("issuer"),         fields.text("authorization_endpoint"),
			       fields.text("token_endpoint"), fields.text_or("userinfo_endpoint", ""),
			       fields.text("jwks_uri"),       fields.text_or("end_session_endpoint", "")};
	if (!fields.check() || endpoints.authorization.empty())
		return fail(ErrorKind::unavailable,
			    text("OIDC discovery failed: ", url,
				 " is not a complete discovery document: check issuer_url"));
	if (issuer_root(endpoints.issuer) != root)
		return fail(ErrorKind::unavailable,
			    text("OIDC discovery failed: issuer_url is ", root,
				 ", but the provider's issuer is ", endpoints.issuer));
	endpoints.lists_secret_post = std::ranges::count(fields.list("token_endpoint_auth_methods_supported"),
							 records::client_secret_post) != 0;
	return endpoints;
}

Result<SsoEndpoints> default_endpoints(const SsoProvider &provider)
{
	if (provider.kind == "google")
		return SsoEndpoints{std::string(google_issuer), text(google_issuer, "/o/oauth2/v2/auth"),
				    "https://oauth2.googleapis.com/token",
				    "https://openidconnect.googleapis.com/v1/userinfo",
				    "https://www.googleapis.com/oauth2/v3/certs"};
	if (provider.kind != "github")
		return fail(ErrorKind::invalid_argument, "issuer_url is required for generic_oidc");
	constexpr std::string_view github = "https://github.com";
	const std::string_view root =
		provider.issuer_url ? issuer_root(trimmed(provider.issuer_url)) : github;
	return SsoEndpoints{.authorization = text(root, "/login/oauth/authorize"),
			    .token = text(root, "/login/oauth/access_token"),
			    .userinfo = root == github ? "https://api.github.com/user"
						       : text(root, "/api/v3/user")};
}

} // namespace

bool uses_discovery(const SsoProvider &provider)
{
	return provider.issuer_url && provider.kind != "github";
}

Result<SsoEndpoints> discover_endpoints(const SsoProvider &provider)
{
	auto found =
		NW_TRY(uses_discovery(provider) ? read_discovery(provider) : default_endpoints(provider));
	found.authorization = trimmed(provider.authorization_url.value_or(found.authorization));
	found.token = trimmed(provider.token_url.value_or(found.token));
	found.userinfo = trimmed(provider.userinfo_url.value_or(found.userinfo));
	for (const std::string &url :
	     {found.authorization, found.token, found.userinfo, found.jwks, found.end_session})
		if (!url.empty() && (printable_ascii(url) != url ||
				     !parse_url(url).transform(is_safe_to_call).value_or(false)))
			return fail(ErrorKind::unavailable, text("the provider's endpoint ", url,
								 " must use https (or loopback http)"));
	return found;
}

OutboundRequest provider_request(const SsoProvider &provider, const std::string &url)
{
	return {.url = url,
		.timeout_ms = provider_timeout_ms,
		.headers = {"Accept: application/json"},
		.ca_pem = provider.ca_pem.value_or("")};
}

Result<std::string> get_from_provider(const SsoProvider &provider, const std::string &url,
				      std::string_view access_token)
{
	OutboundRequest request = provider_request(provider, url);
	if (!access_token.empty())
		request.headers.push_back("Authorization: Bearer " + printable_ascii(access_token));
	auto response = fetch(request);
	if (!response)
		return fail(ErrorKind::unavailable, text(url, ": ", response.error().what));
	if (response->status != 200)
		return fail(ErrorKind::unavailable, text(url, " returned HTTP ", response->status));
	return std::move(response->body);
}

bool is_google(const SsoProvider &provider)
{
	return provider.kind == "google" || trimmed(provider.issuer_url).starts_with(google_issuer);
}

std::string_view unmapped_role(const SsoProvider &provider)
{
	if (provider.default_role == "admin")
		return "admin";
	return provider.default_reads_clients.value_or(false) ? "readonly" : "monitor";
}

// Anyone can get an account at Google or GitHub.
bool requires_mapping(const SsoProvider &provider)
{
	const bool is_public = is_google(provider) || provider.kind == "github";
	return provider.requires_role_mapping.value_or(is_public && provider.allowed_email_domains.empty());
}

} // namespace neuwerk::api
