// Finds Raft members by their state or name, and forwards requests to them.
#include "api/members/raft_peers.h"

#include "api/members/cluster_view.h"
#include "api/members/fan_out.h"
#include "base/printable.h"
#include "base/text.h"

namespace neuwerk::api {

namespace {

constexpr std::size_t id_prefix_min_bytes = 8;

bool has_name_label(const MemberAnswer &answer, std::string_view name)
{
	const boost::json::value items = read_report(answer.node_id, answer.response).items;
	boost::system::error_code error;
	const boost::json::value *found = items.find_pointer("/0/name", error);
	return found && found->is_string() && std::string_view(found->get_string()) == name;
}

} // namespace

Result<std::vector<NodeReport>> RaftPeers::collect(const Call &call, const Report &report)
{
	return cluster_.state().transform([&](const ClusterState &state) {
		PassedRequest passed = request_as_caller(call, "GET", report.path);
		passed.request.query = report.query;
		std::vector<NodeReport> nodes;
		for (const MemberAnswer &answer : ask_members(cluster_, other_members(state), passed))
			nodes.push_back(read_report(decimal_node_id(answer.node_id), answer.response));
		return nodes;
	});
}

std::optional<Response> RaftPeers::send_until(const PassedRequest &request, const IsFinal &is_final)
{
	const ClusterState state = cluster_.state().value_or(ClusterState());
	for (const ClusterNode &node : state.nodes) {
		if (node.is_self || !node.connected)
			continue;
		if (auto response = cluster_.pass(node.node_id, request); response && is_final(*response))
			return std::move(*response);
	}
	return std::nullopt;
}

// Names are not replicated, so the members are asked unless an id or an address matches.
std::vector<std::string> RaftPeers::members_called(const std::string &name, const Call &call,
						   const ClusterState &state)
{
	std::vector<std::string> ids;
	for (const ClusterNode &node : state.nodes)
		if ((name.size() >= id_prefix_min_bytes && node.node_id.starts_with(name)) ||
		    decimal_node_id(node.node_id) == name || node.endpoint == name ||
		    node.endpoint.starts_with(name + ':') || node.endpoint.starts_with(text('[', name, ']')))
			ids.push_back(node.node_id);
	if (!ids.empty())
		return ids;
	PassedRequest passed = request_as_caller(call, "GET", labels_path);
	passed.request.query = "consistency=local";
	for (const MemberAnswer &answer : ask_members(cluster_, other_members(state), passed))
		if (has_name_label(answer, name))
			ids.push_back(answer.node_id);
	return ids;
}

Result<std::optional<Response>> RaftPeers::send_to(const std::string &name, const Call &call,
						   const PassedRequest &request)
{
	const auto state = NW_TRY(cluster_.state());
	const auto ids = members_called(name, call, state);
	if (ids.empty())
		return Peers::send_to(name, call, request);
	if (ids.size() > 1)
		return error_response(409, text("node: ", ids.size(), " members match '", printable(name),
						"': use the node id"));
	if (ids[0] == state.self)
		return std::nullopt;
	auto response = cluster_.pass(ids[0], request);
	if (!response)
		return error_response(502, text("node ", ids[0], ": ", response.error().what));
	response->headers.emplace_back(node_header, ids[0]);
	return std::move(*response);
}

} // namespace neuwerk::api
