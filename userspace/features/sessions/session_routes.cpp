// Serves login, logout and whoami.
#include "features/sessions/authenticator.h"

#include "api/handling/handling.h"
#include "base/text.h"
#include "store/identity/login_limiter.h"

#include <boost/json.hpp>

#include <chrono>

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;
using api::Access, api::Call, api::error_response, api::Method, api::Reads, api::Response;

constexpr std::size_t token_limit_bytes = 8192;
constexpr std::string_view cookie_attributes = "HttpOnly; Secure; SameSite=Strict; Path=/";
constexpr std::string_view user_schema = "#AuthUser";
constexpr api::Schema auth_user_schema{"AuthUser", R"({"type": "object", "properties": {
"sub": {"type": "string"}, "sa_id": {"type": ["string", "null"], "format": "uuid"},
"exp": {"type": ["integer", "null"], "description": "Unix time in seconds"},
"roles": {"type": "array", "items": {"type": "string"}}}})"};
constexpr api::Schema token_login_schema{"TokenLogin", R"({"type": "object", "properties": {
"token": {"type": "string", "pattern": "\\S", "description": "a JWT; one leading Bearer is taken off"}
}, "required": ["token"]})"};

std::int64_t monotonic_ms()
{
	using namespace std::chrono;
	return duration_cast<milliseconds>(steady_clock::now().time_since_epoch()).count();
}

// Trims the value and then removes one "Bearer " prefix, so "Bearer " alone is the token "Bearer".
Result<std::string> presented_token(const api::Request &request)
{
	std::string written;
	api::Fields fields(request.body);
	fields.required("token", written);
	NW_TRY(fields.result());
	std::string_view token = trimmed(written);
	if (token.starts_with("Bearer ") || token.starts_with("bearer "))
		token = trimmed(token.substr(7));
	if (token.empty())
		return fail(ErrorKind::invalid_argument, "token is required");
	if (token.size() > token_limit_bytes)
		return fail(ErrorKind::invalid_argument, "token too large");
	return std::string(token);
}

Response log_in(identity::Identity &identity, Authenticator &authenticator, identity::LoginLimiter &limiter,
		const Call &call)
{
	const auto token = presented_token(call.request);
	if (!token)
		return error_response(token.error());
	if (!limiter.allows(call.request.peer, *token))
		return error_response(429, "too many login attempts");
	auto subject = authenticator.check_token(identity, *token);
	if (subject)
		subject = authenticator.admit(*subject).transform([&] { return *subject; });
	if (!subject && subject.error().kind != ErrorKind::unauthenticated)
		return error_response(500, subject.error().what);
	if (!subject) {
		limiter.failed(call.request.peer, *token);
		return error_response(subject.error());
	}
	limiter.succeeded(call.request.peer, *token);
	const std::string cookie = authenticator.begin_session(*token, *subject);
	return {.body = auth_user(*subject), .headers = {{"set-cookie", set_cookie_of(cookie)}}};
}

Response log_out(identity::Identity &identity, Authenticator &authenticator, const Call &call)
{
	if (const auto ended = authenticator.end_session(identity, call.request); !ended)
		return error_response(ended.error());
	return {.status = 204,
		.headers = {{"set-cookie", text("neuwerk_auth=; Max-Age=0; ", cookie_attributes)}}};
}

} // namespace

// `roles` is an array even when there is none.
std::string auth_user(const identity::Subject &subject)
{
	return json::serialize(json::object{
		{"sub", subject.sub},
		{"sa_id", subject.service_account ? json::value(*subject.service_account) : json::value()},
		{"exp", subject.expires_s ? json::value(*subject.expires_s) : json::value()},
		{"roles", json::value_from(subject.roles)}});
}

std::string set_cookie_of(std::string_view session)
{
	// A genuine token is base64url and dots: it needs no quoting.
	return text("neuwerk_auth=", session, "; ", cookie_attributes);
}

void add_session_routes(api::Routes &routes, identity::Identity &identity, Authenticator &authenticator)
{
	const auto limiter = std::make_shared<identity::LoginLimiter>(monotonic_ms);
	routes.push_back({.method = Method::post,
			  .path = "/api/v1/auth/token-login",
			  .access = Access::open,
			  .reads = Reads::json_body,
			  .documentation = {.tag = "Auth",
					    .summary = "Exchange a token for a session cookie",
					    .request = "#TokenLogin",
					    .response = user_schema,
					    .schemas = {auth_user_schema, token_login_schema}},
			  .handle = [&identity, &authenticator, limiter](const Call &call) {
				  return log_in(identity, authenticator, *limiter, call);
			  }});
	routes.push_back(
		{.method = Method::post,
		 .path = "/api/v1/auth/logout",
		 .access = Access::open,
		 .reads = Reads::no_body,
		 .documentation =
			 {.tag = "Auth",
			  .summary = "Clear the cookie and end its session; the token itself stays valid",
			  .success = 204},
		 .handle = [&identity, &authenticator](const Call &call) {
			 return log_out(identity, authenticator, call);
		 }});
	routes.push_back(
		{.method = Method::get,
		 .path = "/api/v1/auth/whoami",
		 .access = Access::user,
		 .reads = Reads::no_body,
		 .documentation = {.tag = "Auth",
				   .summary = "Get the caller's identity and roles",
				   .response = user_schema},
		 .handle = [](const Call &call) { return Response{.body = auth_user(call.subject)}; },
		 .quick = true});
}

} // namespace neuwerk::daemon
