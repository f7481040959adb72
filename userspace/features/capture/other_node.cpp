// Uses request forwarding for the members of a Raft cluster, and the fabric's routing for all other nodes.
#include "features/capture/other_node.h"

#include "api/members/cluster_view.h"
#include "api/members/fan_out.h"
#include "base/json_fields.h"
#include "base/printable.h"
#include "base/text.h"
#include "controller/config/config.h"
#include "controller/modes/fabric/fabric_node.h"

#include <unistd.h>

namespace neuwerk::capture {

namespace {

constexpr std::size_t id_prefix_min_bytes = 8;
constexpr std::int64_t member_token_ttl_s = 60;

bool has_label(const Result<api::Response> &labels, std::string_view name)
{
	const boost::json::value body =
		json_fields::object_of(labels ? labels->body : "").value_or(boost::json::object());
	boost::system::error_code error;
	const boost::json::value *found = body.find_pointer("/items/0/name", error);
	return found && found->is_string() && std::string_view(found->get_string()) == name;
}

// Names are not replicated, so the members are asked unless an id or an address matches.
std::vector<std::string> members_called(const std::string &name, const api::Call &call, api::Cluster &cluster,
					const api::ClusterState &state)
{
	std::vector<std::string> ids;
	for (const api::ClusterNode &node : state.nodes)
		if ((name.size() >= id_prefix_min_bytes && node.node_id.starts_with(name)) ||
		    api::decimal_node_id(node.node_id) == name || node.endpoint == name ||
		    node.endpoint.starts_with(name + ':') || node.endpoint.starts_with(text('[', name, ']')))
			ids.push_back(node.node_id);
	if (!ids.empty())
		return ids;
	api::PassedRequest question = api::question_of(call, "GET", "/api/v1/cluster/labels");
	question.request.query = "consistency=local";
	for (const api::MemberAnswer &answer : api::ask_members(cluster, api::other_members(state), question))
		if (has_label(answer.response, name))
			ids.push_back(answer.node_id);
	return ids;
}

api::PassedRequest passed_on(const api::Call &call)
{
	const api::Method method = call.request.method;
	const char *write = method == api::Method::post ? "POST" : "DELETE";
	api::PassedRequest passed =
		api::question_of(call, method == api::Method::get ? "GET" : write, call.request.path);
	passed.request.query = call.request.query + "&node="; // The last value counts.
	return passed;
}

api::Response ask_member(api::Cluster &cluster, const std::string &id, const api::Call &call)
{
	auto response = cluster.pass(id, passed_on(call));
	if (!response)
		return api::error_response(502, text("node ", id, ": ", response.error().what));
	response->headers.emplace_back(daemon::node_header, id);
	return std::move(*response);
}

} // namespace

std::string own_node_name(const daemon::Config &config)
{
	std::array<char, 256> host{};
	(void)gethostname(host.data(), host.size() - 1);
	return config.gossip.node_name.empty() ? host.data() : config.gossip.node_name;
}

std::optional<api::Response> ask_other_node(const api::Call &call, api::Services &services,
					    daemon::FabricNode &fabric, const daemon::Config &config)
{
	const std::string name = call.query_value("node").value_or("");
	if (name.empty() || name == own_node_name(config))
		return std::nullopt;
	if (services.cluster) {
		const auto state = services.cluster->state();
		if (!state)
			return api::error_response(state.error());
		const auto ids = members_called(name, call, *services.cluster, *state);
		if (ids.size() > 1)
			return api::error_response(409, text("node: ", ids.size(), " members match '",
							     printable(name), "': use the node id"));
		if (ids.size() == 1)
			return ids[0] == state->self
				       ? std::nullopt
				       : std::optional(ask_member(*services.cluster, ids[0], call));
	}
	// The other node checks the credentials. A caller on the local socket has none, but may mint a token,
	// which all members of a leaderless cluster accept.
	if (fabric.router().own_header().empty() || (call.is_local && config.gossip.records_fabric.empty()))
		return api::error_response(404, text("node: no reachable member of this cluster is called '",
						     printable(name), '\''));
	api::PassedRequest passed = passed_on(call);
	if (call.is_local) {
		const auto token = services.identity.mint(
			{.sub = call.subject.sub, .ttl_s = member_token_ttl_s, .roles = {"admin"}});
		if (!token)
			return api::error_response(token.error());
		passed.request.headers = {{"authorization", "Bearer " + *token}};
	}
	passed.request.headers.emplace_back(daemon::node_header, name);
	if (fabric.router().locate(passed.request) != api::Whereabouts::elsewhere)
		return std::nullopt;
	return fabric.router().route(passed);
}

} // namespace neuwerk::capture
