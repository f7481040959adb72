// Builds the authorization request, and turns the returned code into claims.
#include "features/login/sso/sso.h"

#include "base/spelling.h"
#include "base/text.h"
#include "features/login/sso/form.h"
#include "features/login/sso/github.h"
#include "features/login/sso/jws.h"
#include "features/login/sso/role_mapping.h"

namespace neuwerk::sso {

namespace {

constexpr std::string_view unresolved = "identity_resolution_failed";

std::string client_id_of(const CodeFlow &flow)
{
	return std::string(trimmed(flow.provider.client_id));
}

std::string scope_of(const SsoProvider &provider)
{
	const bool is_github = provider.kind == "github";
	if (provider.scopes.empty())
		return is_github ? text("read:user user:email", uses_groups(provider) ? " read:org" : "")
				 : "openid email profile";
	std::string scope = is_github ? "" : "openid";
	for (const std::string &entry : provider.scopes)
		for (const std::string &name : split_list(entry, ' '))
			if (name != "openid")
				scope += text(scope.empty() ? "" : " ", name);
	return scope;
}

// Discovery lists the methods of the server, but a client may be registered for only one of them.
std::vector<std::string_view> auth_methods_of(const CodeFlow &flow)
{
	if (flow.provider.token_auth_method != "auto")
		return {flow.provider.token_auth_method};
	if (flow.endpoints.lists_secret_post)
		return {records::client_secret_post, records::client_secret_basic};
	return {records::client_secret_basic, records::client_secret_post};
}

api::OutboundRequest token_request(const CodeFlow &flow, const Grant &grant, std::string_view auth_method)
{
	api::OutboundRequest request = api::provider_request(flow.provider, flow.endpoints.token);
	Form form{{"grant_type", "authorization_code"},
		  {"code", grant.code},
		  {"redirect_uri", flow.redirect_uri}};
	if (flow.provider.pkce_required)
		form.emplace_back("code_verifier", flow.login.pkce_verifier);
	const std::string secret(trimmed(grant.client_secret));
	if (auth_method == records::client_secret_basic) // RFC 6749, section 2.3.1, encodes both parts.
		request.headers.push_back("Authorization: Basic " +
					  crypto::to_base64(percent_encoded(client_id_of(flow)) + ':' +
							    percent_encoded(secret)));
	else
		form.insert(form.end(), {{"client_id", client_id_of(flow)}, {"client_secret", secret}});
	request.form = form_encoded(form);
	return request;
}

Result<json::object> exchange_code(const CodeFlow &flow, const Grant &grant)
{
	std::string failures;
	for (const std::string_view method : auth_methods_of(flow)) {
		const auto response = NW_TRY(api::fetch(token_request(flow, grant, method)));
		json::object body = json_fields::object_of(response.body).value_or(json::object());
		const std::string error = claim_text(body, "error"); // GitHub sends errors with status 200.
		if (response.status == 200 && error.empty())
			return body;
		failures += trimmed(text(failures.empty() ? "" : "; ", method, " got HTTP ", response.status,
					 ' ', error, ' ', claim_text(body, "error_description")));
		if (response.status / 100 != 4 || error == "invalid_grant")
			break;
	}
	return fail(ErrorKind::unauthenticated, failures);
}

Outcome<Claims> oidc_claims(const CodeFlow &flow, const json::object &tokens, std::int64_t now_s)
{
	const std::string id_token = claim_text(tokens, "id_token");
	if (id_token.empty())
		return refuse(401, unresolved,
			      "the provider sent no ID token: allow the scope openid for this client");
	// Logins are rare, so each one fetches the keys. A new key works at once, and a withdrawn one fails.
	const auto keys = api::get_from_provider(flow.provider, flow.endpoints.jwks);
	if (!keys)
		return refuse(401, unresolved, "cannot fetch the provider's keys: " + keys.error().what);
	const auto payload = verified_payload(id_token, *keys);
	if (!payload)
		return refuse(401, unresolved, "invalid ID token: " + payload.error().what);
	Claims claims = json_fields::object_of(*payload).value_or(Claims());
	if (const auto valid = check_id_token(
		    claims, {flow.endpoints.issuer, client_id_of(flow), flow.login.nonce, now_s});
	    !valid)
		return refuse(401, unresolved, "invalid ID token: " + valid.error().what, displayed(claims));
	if (flow.endpoints.userinfo.empty() || !lacks_claims(flow.provider, claims))
		return claims;
	const auto add = [&](const std::string &body) -> Result<> {
		const auto userinfo = json_fields::object_of(body);
		return userinfo ? add_userinfo(claims, *userinfo)
				: fail(ErrorKind::unavailable,
				       "the userinfo endpoint returned no JSON object");
	};
	const auto body = api::get_from_provider(flow.provider, flow.endpoints.userinfo,
						 claim_text(tokens, "access_token"));
	if (!body && has_safe_role(flow.provider, claims)) // AD FS refuses this request.
		return claims;
	if (const auto added = body.and_then(add); !added)
		return refuse(401, unresolved, added.error().what, displayed(claims));
	return claims;
}

} // namespace

std::string authorization_url(const CodeFlow &flow)
{
	Form form{{"response_type", "code"},           {"client_id", client_id_of(flow)},
		  {"redirect_uri", flow.redirect_uri}, {"scope", scope_of(flow.provider)},
		  {"state", flow.login.state},         {"nonce", flow.login.nonce}};
	if (flow.provider.pkce_required) {
		form.emplace_back("code_challenge",
				  crypto::to_base64url(crypto::sha256(flow.login.pkce_verifier)));
		form.emplace_back("code_challenge_method", "S256");
	}
	return with_query(flow.endpoints.authorization, form);
}

Outcome<User> authenticate(const CodeFlow &flow, const Grant &grant, std::int64_t now_s)
{
	const auto tokens = exchange_code(flow, grant);
	if (!tokens)
		return refuse(401, "token_exchange_failed", "token exchange failed: " + tokens.error().what);
	if (flow.provider.kind != "github")
		return oidc_claims(flow, *tokens, now_s).and_then([&](const Claims &claims) {
			return map_user(flow.provider, claims).transform([&](User user) {
				user.id_token = claim_text(*tokens, "id_token");
				return user;
			});
		});
	const auto claims = github_claims(flow, claim_text(*tokens, "access_token"));
	return claims ? map_user(flow.provider, *claims) : refuse(401, unresolved, claims.error().what);
}

} // namespace neuwerk::sso
