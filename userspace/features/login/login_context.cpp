// Starts sessions, and forwards login requests without the headers that other members do not need.
#include "features/login/login_context.h"

#include "features/sessions/sessions.h"

namespace neuwerk::daemon {

namespace {

constexpr const char *login_host_header = "x-neuwerk-login-host";

} // namespace

Result<api::Response> LoginContext::begin_session(api::Services &services, identity::MintRequest user)
{
	user.roles.emplace_back(session_role);
	const auto token = NW_TRY(services.identity.mint(user));
	const auto subject = NW_TRY(services.identity.check_token(token));
	return sessions_.log_in(token).transform([&](const std::string &cookie) {
		return api::Response{.body = auth_user(subject), .headers = {{"set-cookie", cookie}}};
	});
}

std::optional<api::Response> LoginContext::ask_members(api::Services &services, api::Request request,
						       const api::Peers::IsFinal &is_final)
{
	if (request.header(login_host_header))
		return std::nullopt;
	const auto permit = asking_.acquire(request.path);
	if (!permit)
		return api::error_response(503, "too many logins are waiting for other members: try again");
	api::Headers headers{{login_host_header, std::string(browser_host(request))}};
	for (const char *name : {"accept", "content-type", "cookie"})
		if (const auto value = request.header(name))
			headers.emplace_back(name, *value);
	request.headers = std::move(headers);
	const api::PassedRequest passed{request.method == api::Method::get ? "GET" : "POST", request};
	for (const auto &peers : services.peers)
		if (auto response = peers->send_until(passed, is_final))
			return response;
	return std::nullopt;
}

std::string_view browser_host(const api::Request &request)
{
	return request.header(login_host_header).value_or(request.header("host").value_or(""));
}

} // namespace neuwerk::daemon
