// Reaches other members through Raft's forwarding, or through the fabric whose key they trust.
#include "features/login/login_context.h"

#include "features/sessions/sessions.h"

namespace neuwerk::daemon {

namespace {

constexpr const char *login_host_header = "x-neuwerk-login-host";

} // namespace

Result<api::Response> LoginContext::begin_session(api::Services &services, identity::MintRequest user)
{
	user.roles.emplace_back(session_role);
	const auto token = services.identity.mint(user);
	if (!token)
		return tl::unexpected(token.error());
	return services.identity.check_token(*token).and_then([&](const identity::Subject &subject) {
		return sessions_.log_in(*token).map([&](const std::string &cookie) {
			return api::Response{.body = auth_user(subject), .headers = {{"set-cookie", cookie}}};
		});
	});
}

std::optional<api::Response> LoginContext::ask_members(api::Services &services, api::Request request,
						       const IsFinal &is_final)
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
	const std::string method = request.method == api::Method::get ? "GET" : "POST";
	for (const std::string &peer : router_.peer_ids())
		if (auto response = router_.forward(peer, method, request); response && is_final(*response))
			return response;
	const auto raft = services.cluster ? services.cluster->state().value_or(api::ClusterState())
					   : api::ClusterState();
	for (const api::ClusterNode &node : raft.nodes) {
		if (node.is_self || !node.connected)
			continue;
		if (auto response = services.cluster->pass(node.node_id, {method, request});
		    response && is_final(*response))
			return std::move(*response);
	}
	return std::nullopt;
}

std::string_view browser_host(const api::Request &request)
{
	return request.header(login_host_header).value_or(request.header("host").value_or(""));
}

} // namespace neuwerk::daemon
