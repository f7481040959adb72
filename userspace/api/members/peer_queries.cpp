// Combines the results of all implementations of Peers.
#include "api/members/peer_queries.h"

#include "api/members/cluster_view.h"
#include "api/members/fan_out.h"
#include "base/printable.h"
#include "base/text.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

// Reserves the first entry for this node.
Result<std::vector<NodeReport>> collect_reports(Services &services, const Call &call, const Report &report)
{
	std::vector<NodeReport> nodes(1);
	if (wants_only_this_node(call))
		return nodes;
	for (const auto &peers : services.peers) {
		auto collected = NW_TRY(peers->collect(call, report));
		std::ranges::move(collected, std::back_inserter(nodes));
	}
	return nodes;
}

void mark_malformed(NodeReport &node, std::string_view why)
{
	node.state = NodeReport::State::failed;
	node.error = text("invalid response payload: ", why);
}

NodeReport report_of_this_node(const Services &services, const Result<std::string> &own)
{
	NodeReport node{services.cluster
				? decimal_node_id(services.cluster->state().value_or(ClusterState()).self)
				: "(this node)"};
	if (!own)
		return {node.node_id, NodeReport::State::failed, own.error().what};
	json::error_code error;
	if (json::value items = json::parse(*own, error); items.is_array())
		node.items = std::move(items.get_array());
	else
		mark_malformed(node, "items: not an array of JSON");
	return node;
}

Response envelope_of(std::string_view items, const json::object &coverage)
{
	return {.body = text(R"({"items":)", items, ',', json::serialize(coverage).substr(1))};
}

// Adds the last reported name to each Raft member that has failed.
json::object named_coverage_of(const Services &services, const std::vector<NodeReport> &nodes)
{
	json::object coverage = coverage_of(nodes);
	if (!services.cluster || coverage["partial"] == false)
		return coverage;
	json::array members;
	for (const ClusterNode &node : services.cluster->state().value_or(ClusterState()).nodes)
		members.push_back({{"uuid", node.node_id},
				   {"node_id", decimal_node_id(node.node_id)},
				   {"is_self", node.is_self}});
	json::object info{{"nodes", std::move(members)}, {"warnings", json::array()}};
	services.describe_members(info);
	for (json::value &error : coverage["node_errors"].as_array())
		for (const json::value &member : info["nodes"].as_array())
			if (member.at("node_id") == error.at("node_id") &&
			    member.as_object().contains("name"))
				error.as_object()["name"] = member.at("name");
	return coverage;
}

} // namespace

json::object coverage_of(const std::vector<NodeReport> &nodes)
{
	json::array errors;
	for (const NodeReport &node : nodes)
		if (!node.error.empty() && errors.size() < node_error_limit_count)
			errors.push_back(json::object{{"node_id", node.node_id}, {"error", node.error}});
	const auto responded = std::ranges::count(nodes, NodeReport::State::responded, &NodeReport::state);
	const auto failed = std::ranges::count(nodes, NodeReport::State::failed, &NodeReport::state);
	return {{"partial", !errors.empty()},
		{"node_errors", errors},
		{"nodes_queried", responded + failed},
		{"nodes_responded", responded}};
}

bool wants_only_this_node(const Call &call)
{
	return call.query_value("consistency") == "local";
}

Response own_report(const Result<std::string> &own)
{
	return own ? envelope_of(*own, coverage_of({NodeReport()})) : error_response(own.error());
}

Response merged_report(Services &services, const Call &call, const Report &report,
		       const Result<std::string> &own, Merge &merge)
{
	auto nodes = collect_reports(services, call, report);
	if (!nodes)
		return error_response(nodes.error());
	if (nodes->size() == 1)
		return own_report(own);
	nodes->front() = report_of_this_node(services, own);
	for (NodeReport &node : *nodes)
		if (const auto added = node.items.empty() ? Result<>() : merge.add(node.items); !added)
			mark_malformed(node, added.error().what);
	return envelope_of(merge.items(), named_coverage_of(services, *nodes));
}

Result<json::object> visit_peer_items(Services &services, const Call &call, const Report &report,
				      const std::function<void(const json::value &)> &take)
{
	auto nodes = collect_reports(services, call, report);
	if (!nodes)
		return fail(ErrorKind::unavailable,
			    "the cluster members are not known: " + nodes.error().what);
	for (NodeReport &node : *nodes) {
		try {
			std::ranges::for_each(node.items, take);
		} catch (const std::exception &exception) {
			mark_malformed(node, exception.what());
		}
	}
	return named_coverage_of(services, *nodes);
}

void add_peer_totals(Services &services, const Call &call, Totals totals, json::object &body)
{
	if (!wants_only_this_node(call))
		for (const auto &peers : services.peers)
			peers->add_totals(totals, body);
}

std::optional<Response> forward_to_named_node(Services &services, const Call &call, std::string_view own_name)
{
	const std::string name = call.query_value("node").value_or("");
	if (name.empty() || name == own_name)
		return std::nullopt;
	const char *write = call.request.method == Method::post ? "POST" : "DELETE";
	PassedRequest passed = request_as_caller(call, call.request.method == Method::get ? "GET" : write,
						 call.request.path);
	passed.request.query = call.request.query + "&node="; // The last value counts.
	for (const auto &peers : services.peers) {
		auto response = peers->send_to(name, call, passed);
		if (response)
			return std::move(*response);
		if (response.error().kind != ErrorKind::not_found)
			return error_response(response.error());
	}
	return error_response(
		404, text("node: no reachable member of this cluster is called '", printable(name), '\''));
}

} // namespace neuwerk::api
