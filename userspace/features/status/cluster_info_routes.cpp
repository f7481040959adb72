// Combines the state of the Raft cluster and of the fabrics for `cluster info`.
#include "features/status/cluster_info_routes.h"

#include "api/members/cluster_view.h"
#include "api/members/snapshot_feed.h"
#include "base/timestamps.h"
#include "controller/modes/raft/cluster_routes.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

constexpr std::string_view info_schema = R"({"anyOf": [{"$ref": "#/components/schemas/ClusterInfo"},
{"title": "FabricInfo", "description": "from a node outside a Raft cluster", "type": "object", "properties": {
"generated_at": {"type": "string", "format": "date-time"}, "external_url": {"type": "string"},
"nodes": {"type": "array", "maxItems": 0}, "warnings": {"type": "array", "items": {"type": "string"}},
"fabrics": {"type": "array", "items": {"$ref": "#/components/schemas/Fabric"}}, "pair": {"$ref": "#/components/schemas/Pair"},
"records": {"$ref": "#/components/schemas/LeaderlessStatus"}}, "optional": ["pair", "records"]}]})";

Result<std::string> info(Services &services, const daemon::FabricNode *fabric,
			 const daemon::LeaderlessNode *leaderless)
{
	json::object info{{"generated_at", format_time(services.now_ms())},
			  {"nodes", json::array()},
			  {"warnings", json::array()}};
	if (services.cluster) {
		const auto state = NW_TRY(services.cluster->state());
		info = info_of(state, services.now_ms());
	}
	info["external_url"] = services.external_url;
	if (fabric) {
		const daemon::FabricStatus status = fabric->status();
		info["fabrics"] = fabrics_json(status);
		for (const std::string &warning : status.warnings)
			info["warnings"].as_array().emplace_back(warning);
	}
	if (leaderless)
		if (const auto shared = leaderless->status()) {
			info["records"] = json::parse(shared->json());
			for (const std::string &warning : shared->warnings())
				info["warnings"].as_array().emplace_back(warning);
		}
	if (services.pair_status) {
		const json::value pair = json::parse(services.pair_status());
		for (const json::value &warning : pair.at("warnings").as_array())
			info["warnings"].as_array().push_back(warning);
		info["pair"] = pair;
	}
	services.describe_members(info);
	return json::serialize(info);
}

Response show_info(Services &services, const daemon::FabricNode *fabric,
		   const daemon::LeaderlessNode *leaderless)
{
	auto shown = info(services, fabric, leaderless);
	return shown ? Response{.body = std::move(*shown)} : error_response(shown.error());
}

std::shared_ptr<SnapshotFeed> info_feed(Services &services, const daemon::FabricNode *fabric,
					const daemon::LeaderlessNode *leaderless)
{
	if (!services.cluster && !fabric)
		return nullptr;
	return std::make_shared<SnapshotFeed>([&services, fabric, leaderless] {
		auto shown = info(services, fabric, leaderless);
		return shown ? std::move(*shown)
			     : json::serialize(json::object{{"error", shown.error().what}});
	});
}

} // namespace

void add_cluster_info_routes(Routes &routes, Services &services, const daemon::FabricNode *fabric,
			     const daemon::LeaderlessNode *leaderless)
{
	const auto add_view = [&](std::string_view path, Documentation about,
				  std::function<Response(const Call &)> handle) {
		about.tag = "Diagnostics";
		if (!services.cluster && !fabric)
			handle = [](const Call &) { return error_response(503, no_membership); };
		routes.push_back({Method::get, path, Access::view, Reads::no_body, Placement::here,
				  std::move(about), std::move(handle)});
	};
	add_view("/api/v1/cluster/info",
		 {.summary = "Get this node's view of the cluster, even without a leader; 503 on a "
			     "standalone node",
		  .response = info_schema},
		 [&services, fabric, leaderless](const Call &) {
			 return show_info(services, fabric, leaderless);
		 });
	add_view("/api/v1/cluster/info/stream",
		 {.summary = "Stream this node's view of the cluster as server-sent events, one per second",
		  .response_type = "text/event-stream"},
		 [feed = info_feed(services, fabric, leaderless)](const Call &) {
			 return Response{.content_type = "text/event-stream",
					 .headers = {{"cache-control", "no-cache"}},
					 .stream = feed->watch()};
		 });
}

} // namespace neuwerk::api
