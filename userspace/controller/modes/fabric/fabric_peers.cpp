// Routes requests to fabric members with credentials that they accept.
#include "controller/modes/fabric/fabric_peers.h"

namespace neuwerk::daemon {

Result<> add_local_token(identity::Identity &identity, const api::Call &call, api::PassedRequest &passed)
{
	constexpr std::int64_t token_ttl_s = 60;
	if (!call.is_local)
		return {};
	return identity.mint({.sub = call.subject.sub, .ttl_s = token_ttl_s, .roles = {"admin"}})
		.transform([&](const std::string &token) {
			passed.request.headers = {{"authorization", "Bearer " + token}};
		});
}

std::optional<api::Response> FabricPeers::send_until(const api::PassedRequest &request,
						     const IsFinal &is_final)
{
	for (const std::string &peer : router_.peer_ids())
		if (auto response = router_.forward(peer, request.method, request.request);
		    response && is_final(*response))
			return response;
	return std::nullopt;
}

Result<std::optional<api::Response>> FabricPeers::send_to(const std::string &name, const api::Call &call,
							  const api::PassedRequest &request)
{
	if (router_.own_header().empty() || (call.is_local && !shares_records_))
		return Peers::send_to(name, call, request);
	api::PassedRequest passed = request;
	if (const auto added = add_local_token(identity_, call, passed); !added)
		return api::error_response(added.error());
	passed.request.headers.emplace_back(node_header, name);
	if (router_.locate(passed.request) != api::StateLocation::elsewhere)
		return std::nullopt;
	return router_.route(passed);
}

} // namespace neuwerk::daemon
