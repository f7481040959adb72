// Combines the archives of all members, and lists the members that failed.
#include "api/members/cluster_sysdump.h"

#include "api/members/cluster_view.h"
#include "api/members/fan_out.h"
#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "telemetry/findings/archive.h"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>
#include <vector>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

// The result from one node.
struct NodeDump {
	const ClusterNode *node;
	std::string archive; // a tar.gz
	std::string failure; // "": none
};

std::string role_of(const ClusterNode &node)
{
	return node.role.empty() ? "unknown" : node.role;
}

NodeDump dump_of(const ClusterNode &node, Result<Response> answered)
{
	NodeDump dump{.node = &node, .archive = {}, .failure = failure_of(answered)};
	if (dump.failure.empty())
		dump.archive = std::move(answered->body);
	if (dump.failure.empty() && dump.archive.empty())
		dump.failure = "invalid response payload: an empty archive";
	return dump;
}

std::vector<NodeDump> gather(Services &services, const Call &call, const ClusterState &state,
			     const std::function<Result<std::string>()> &own_archive)
{
	std::vector<NodeDump> dumps;
	std::vector<std::string> others;
	std::vector<const ClusterNode *> nodes;
	for (const ClusterNode &node : state.nodes)
		if (!node.is_self) {
			others.push_back(node.node_id);
			nodes.push_back(&node);
		}
	for (const ClusterNode &node : state.nodes)
		if (node.is_self) {
			auto own = own_archive();
			dumps.push_back(
				dump_of(node, own ? Result<Response>(Response{.body = std::move(*own)})
						  : std::unexpected(own.error())));
		}
	PassedRequest question = request_as_caller(call, "POST", "/api/v1/support/sysdump/node");
	question.request.headers.emplace_back(sysdump_header, "1");
	auto answers = ask_members(*services.cluster, others, question);
	for (std::size_t i = 0; i < answers.size(); i++)
		dumps.push_back(dump_of(*nodes[i], std::move(answers[i].response)));
	return dumps;
}

json::object row_of(const NodeDump &dump)
{
	json::object row{{"node_id", decimal_node_id(dump.node->node_id)},
			 {"addr", dump.node->endpoint},
			 {"role", role_of(*dump.node)},
			 {"status", dump.failure.empty() ? "ok" : "failed"}};
	if (!dump.failure.empty())
		row["error"] = dump.failure;
	if (!dump.node->status.empty())
		row["state"] = dump.node->status;
	return row;
}

void rename(json::object &object, std::string_view from, std::string_view to)
{
	json::value value = std::move(object.at(from));
	object.erase(from);
	object.emplace(to, std::move(value));
}

std::vector<observe::ArchiveEntry> entries_of(std::vector<NodeDump> dumps, const ClusterState &state,
					      std::int64_t now_ms)
{
	json::array nodes, failures;
	std::vector<observe::ArchiveEntry> archives;
	for (NodeDump &dump : dumps) {
		const std::string node_id = decimal_node_id(dump.node->node_id);
		nodes.push_back(row_of(dump));
		if (!dump.failure.empty()) {
			failures.push_back(json::object{{"node_id", node_id},
							{"addr", dump.node->endpoint},
							{"error", dump.failure}});
			continue;
		}
		const json::object meta{{"node_id", node_id},
					{"addr", dump.node->endpoint},
					{"role", role_of(*dump.node)},
					{"state", dump.node->status}};
		archives.push_back({text("nodes/", node_id, "/meta.json"), json::serialize(meta)});
		archives.push_back({text("nodes/", node_id, "/sysdump.tar.gz"), std::move(dump.archive)});
	}
	const std::string generated_at = format_time(now_ms);
	const std::size_t failed_count = failures.size(), succeeded_count = nodes.size() - failed_count;
	const json::object manifest{{"generated_at", generated_at},
				    {"partial", failed_count > 0},
				    {"nodes_succeeded", succeeded_count},
				    {"nodes_failed", failed_count}};
	const json::object overview{{"generated_at", generated_at},
				    {"partial", failed_count > 0},
				    {"leader_node_id", decimal_node_id(state.raft_view.leader)},
				    {"node_count", nodes.size()},
				    {"nodes_succeeded", succeeded_count},
				    {"nodes_failed", failed_count},
				    {"nodes", std::move(nodes)}};
	std::vector<observe::ArchiveEntry> entries{
		{"manifest.json", json::serialize(manifest)},
		{"cluster/overview.json", json::serialize(overview)},
		{"cluster/failures.json", json::serialize(json::object{{"failures", std::move(failures)}})},
		{"cluster/membership.json", cluster_summary(state, now_ms)}};
	std::ranges::move(archives, std::back_inserter(entries));
	return entries;
}

} // namespace

std::string cluster_summary(const ClusterState &state, std::int64_t now_ms)
{
	json::object summary = info_of(state, now_ms);
	rename(summary, "term", "current_term");
	rename(summary, "last_index", "last_log_index");
	rename(summary, "applied_index", "last_applied_index");
	json::array voters;
	for (json::value &each : summary.at("nodes").as_array()) {
		json::object &node = each.as_object();
		rename(node, "endpoint", "addr");
		if (node.at("role") == "follower")
			node["role"] = "voter";
		if (node.at("is_voter").as_bool())
			voters.push_back(node.at("node_id"));
	}
	summary["node_count"] = state.nodes.size();
	summary["joint_configs"].emplace_array().push_back(std::move(voters));
	return json::serialize(summary);
}

Response archive_response(std::string archive, std::string_view name, std::int64_t now_ms)
{
	return {.body = std::move(archive),
		.content_type = "application/gzip",
		.headers = {{"content-disposition", text(R"(attachment; filename=")", name, '-',
							 format_basic_time(now_ms / 1000), R"(.tar.gz")")}}};
}

Response cluster_sysdump(Services &services, const Call &call,
			 const std::function<Result<std::string>()> &own_archive)
{
	const auto state = services.cluster->state();
	if (!state)
		return error_response(state.error());
	std::vector<NodeDump> dumps = gather(services, call, *state, own_archive);
	for (const NodeDump &dump : dumps)
		if (!dump.failure.empty())
			log::warning(text("api: sysdump of the cluster: node ", dump.node->node_id, ": ",
					  dump.failure));
	if (std::ranges::none_of(dumps, [](const NodeDump &dump) { return dump.failure.empty(); }))
		return error_response(502, "cluster sysdump failed on every node");
	const std::int64_t now_ms = services.now_ms();
	auto archive = observe::tar_gz(entries_of(std::move(dumps), *state, now_ms), now_ms / 1000);
	if (!archive)
		return error_response(archive.error());
	return archive_response(std::move(*archive), "neuwerk-cluster-sysdump", now_ms);
}

} // namespace neuwerk::api
