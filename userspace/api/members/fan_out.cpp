// Runs the requests to members on a bounded number of threads.
#include "api/members/fan_out.h"

#include "base/text.h"

#include <boost/json.hpp>

#include <algorithm>
#include <atomic>
#include <thread>
#include <utility>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

constexpr std::size_t quoted_body_bytes = 512; // of an answer that is an error

// Returns the node's error, which can be the first entry of its own node_errors.
std::string read_envelope(std::string_view payload, json::array &read)
{
	json::error_code error;
	json::value envelope = json::parse(json::string_view(payload.data(), payload.size()), error);
	if (error)
		return text("invalid response payload: ", error.message());
	json::object *members = envelope.if_object();
	json::value *items = members ? members->if_contains("items") : nullptr;
	if (!items || !items->is_array())
		return "invalid response payload: items: missing, or not an array";
	read = std::move(items->get_array());
	const json::value *errors = members->if_contains("node_errors");
	if (!errors || !errors->is_array() || errors->get_array().empty())
		return "";
	const json::object *first = errors->get_array().front().if_object();
	const json::value *why = first ? first->if_contains("error") : nullptr;
	return why && why->is_string() ? std::string(why->get_string())
				       : "it says that its answer is partial";
}

} // namespace

std::vector<std::string> other_members(const ClusterState &state)
{
	std::vector<std::string> node_ids;
	for (const ClusterNode &node : state.nodes)
		if (!node.is_self && node.status == "active")
			node_ids.push_back(node.node_id);
	return node_ids;
}

PassedRequest request_as_caller(const Call &call, std::string_view method, std::string_view path)
{
	PassedRequest passed{.method = std::string(method),
			     .request = {.method = method == "POST" ? Method::post : Method::get,
					 .path = std::string(path),
					 .peer = call.request.peer},
			     .is_local = call.is_local};
	for (const std::string_view name : {"authorization", "cookie"})
		if (const auto value = call.request.header(name))
			passed.request.headers.emplace_back(name, *value);
	return passed;
}

std::vector<MemberAnswer> ask_members(Cluster &cluster, const std::vector<std::string> &node_ids,
				      const PassedRequest &request)
{
	std::vector<MemberAnswer> answers;
	for (const std::string &node_id : node_ids)
		answers.push_back({node_id, fail(ErrorKind::unavailable, "not asked")});
	std::atomic<std::size_t> next = 0;
	const auto work = [&] {
		for (std::size_t i = next++; i < answers.size(); i = next++)
			answers[i].response = cluster.pass(answers[i].node_id, request);
	};
	std::vector<std::jthread> helpers;
	for (std::size_t i = 1; i < std::min(answers.size(), fan_out_thread_count); i++)
		helpers.emplace_back(work);
	work();
	helpers.clear(); // joins
	return answers;
}

std::string failure_of(const Result<Response> &response)
{
	if (!response)
		return response.error().what;
	if (response->status == 200)
		return "";
	return text("status ", response->status, ": ", response->body.substr(0, quoted_body_bytes));
}

NodeReport read_report(std::string node_id, const Result<Response> &response)
{
	NodeReport node{.node_id = std::move(node_id), .error = failure_of(response)};
	if (node.error.empty())
		node.error = read_envelope(response->body, node.items);
	if (!node.error.empty())
		node.state = NodeReport::State::failed;
	return node;
}

} // namespace neuwerk::api
