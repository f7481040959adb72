// Routes: members of the cluster, what it says about itself, and its administration (spec/http-api §5.13,
// spec/cluster §3.8); a standalone appliance refuses them.
#include "api/members/cluster_view.h"

#include "api/all_routes.h"
#include "api/handling/handling.h"
#include "api/members/picture_feed.h"
#include "api/routes_backup.h"
#include "base/text.h"
#include "base/timestamps.h"

#include <boost/json.hpp>

#include <array>
#include <memory>
#include <utility>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

constexpr std::string_view no_membership = "cluster membership requires cluster mode";
constexpr std::string_view no_administration = "cluster administration requires cluster mode";
constexpr std::string_view info_schema =
	R"({"anyOf": [{"allOf": [{"$ref": "#/components/schemas/ClusterInfo"}, {"type": "object", "properties": {
"losses_survived": {"type": "integer", "description": "further voters that may be lost, whichever they are, and writes go on"}
}, "required": ["losses_survived"]}]},
{"type": "object", "description": "with fabrics, as GET /api/v1/fabrics has them; without a Store in common `nodes` is empty",
"properties": {"fabrics": {"type": "array", "items": {"type": "object"}}}, "required": ["fabrics"]}]})";

Response members(Cluster &cluster)
{
	const auto state = cluster.state();
	if (!state)
		return error_response(state.error());
	return {.body = json::serialize(json::object{{"members", members_of(*state)}})};
}

bool has_fabrics(const Services &services)
{
	return services.fabrics && services.fabrics->has_any();
}

Result<std::string> info(Services &services)
{
	json::object info{{"generated_at", format_time(services.now_ms())},
			  {"nodes", json::array()},
			  {"warnings", json::array()}};
	if (services.cluster) {
		const auto state = services.cluster->state();
		if (!state)
			return tl::unexpected(state.error());
		info = info_of(*state, services.now_ms());
	}
	info["external_url"] = services.external_url;
	if (has_fabrics(services)) {
		const json::value plane = json::parse(services.fabrics->describe());
		info["fabrics"] = plane.at("fabrics");
		for (const json::value &warning : plane.at("warnings").as_array())
			info["warnings"].as_array().push_back(warning);
	}
	return json::serialize(info);
}

Response show_info(Services &services)
{
	auto shown = info(services);
	return shown ? Response{.body = std::move(*shown)} : error_response(shown.error());
}

std::shared_ptr<PictureFeed> info_feed(Services &services)
{
	if (!services.cluster && !has_fabrics(services))
		return nullptr;
	return std::make_shared<PictureFeed>([&services] {
		auto shown = info(services);
		return shown ? std::move(*shown)
			     : json::serialize(json::object{{"error", shown.error().what}});
	});
}

Response voters(const Result<std::vector<std::string>> &node_ids)
{
	if (!node_ids)
		return error_response(node_ids.error());
	json::array decimal;
	for (const std::string &node_id : *node_ids)
		decimal.emplace_back(decimal_node_id(node_id));
	return {.body = json::serialize(json::object{{"voters", std::move(decimal)}})};
}

Response replace_voters(Cluster &cluster, const Call &call)
{
	std::optional<std::vector<std::string>> ids;
	bool force = false;
	Fields fields(call.request.body);
	fields.optional("ids", ids);
	fields.optional("force", force);
	if (!ids)
		fields.refuse("missing field `ids`");
	if (const auto read = fields.result(); !read)
		return error_response(read.error());
	return voters(cluster.replace_voters(*ids, force, call.subject.sub));
}

Response remove_member(Cluster &cluster, const Call &call)
{
	bool force = false;
	Fields fields(call.request.body);
	fields.optional("force", force);
	if (const auto read = fields.result(); !read)
		return error_response(read.error());
	return voters(cluster.remove_member(call.parameters.at(0), force, call.subject.sub));
}

// An empty body is one without an argument.
Response administer(Cluster &cluster, const std::string &verb, const Call &call)
{
	std::string argument;
	if (!call.request.body.empty()) {
		Fields fields(call.request.body);
		fields.optional("argument", argument);
		if (const auto read = fields.result(); !read)
			return error_response(read.error());
	}
	auto answer = cluster.administer(verb, argument, call.subject.sub);
	return answer ? Response{.body = std::move(*answer)} : error_response(answer.error());
}

// Standalone, before the body and the node id are looked at, as a follower without a leader would refuse
// (spec/http-api §2.1).
template <typename Handle>
void add(Routes &routes, Services &services, Route route, std::string_view refusal, const Handle &handle)
{
	route.documentation.tag = "Diagnostics";
	if (Cluster *cluster = services.cluster)
		route.handle = [cluster, handle](const Call &call) { return handle(*cluster, call); };
	else
		route.handle = [refusal](const Call &) { return error_response(503, refusal); };
	route.quick = !services.cluster;
	routes.push_back(std::move(route));
}

void add_info(Routes &routes, Services &services)
{
	const auto add_view = [&](std::string_view path, Documentation about,
				  std::function<Response(const Call &)> handle) {
		about.tag = "Diagnostics";
		if (!services.cluster && !has_fabrics(services))
			handle = [](const Call &) { return error_response(503, no_membership); };
		routes.push_back({Method::get, path, Access::view, Reads::no_body, Placement::here,
				  std::move(about), std::move(handle)});
	};
	add_view("/api/v1/cluster/info",
		 {.summary = "Get this node's view of the cluster, even without a leader; 503 on a "
			     "standalone node",
		  .response = info_schema},
		 [&services](const Call &) { return show_info(services); });
	add_view("/api/v1/cluster/info/stream",
		 {.summary = "Stream this node's view of the cluster as server-sent events, one per second",
		  .response_type = "text/event-stream"},
		 [feed = info_feed(services)](const Call &) {
			 return Response{.content_type = "text/event-stream",
					 .headers = {{"cache-control", "no-cache"}},
					 .stream = feed->watch()};
		 });
}

void add_membership(Routes &routes, Services &services)
{
	add(routes, services,
	    {.method = Method::get,
	     .path = "/api/v1/cluster/members",
	     .access = Access::user,
	     .reads = Reads::no_body,
	     .placement = Placement::leader,
	     .documentation = {.summary = "List cluster members; 503 on a standalone node",
			       .response = "#ClusterMembers"}},
	    no_membership, [](Cluster &cluster, const Call &) { return members(cluster); });
	add(routes, services,
	    {.method = Method::put,
	     .path = "/api/v1/cluster/members/voters",
	     .access = Access::user,
	     .reads = Reads::json_body,
	     .placement = Placement::leader,
	     .documentation = {.summary = "Replace the set of voters; 503 on a standalone node",
			       .request = "#VotersReplace",
			       .response = "#Voters"}},
	    no_membership, replace_voters);
	add(routes, services,
	    {.method = Method::post,
	     .path = "/api/v1/cluster/members/{node_id}/remove",
	     .access = Access::user,
	     .reads = Reads::json_body,
	     .placement = Placement::leader,
	     .documentation = {.summary = "Remove a member; 503 on a standalone node",
			       .request = "#MemberRemove",
			       .response = "#Voters"}},
	    no_membership, remove_member);
}

struct Verb {
	std::string_view path; // its last part is the verb
	Placement placement;
	std::string_view summary;
};
constexpr std::array<Verb, 7> verbs{{
	{"/api/v1/cluster/administer/token-list", Placement::leader,
	 "List bootstrap tokens and how often each was used"},
	{"/api/v1/cluster/administer/token-reseal", Placement::leader,
	 "Encrypt the cluster root key with each of the leader's bootstrap tokens"},
	{"/api/v1/cluster/administer/token-drop", Placement::leader,
	 "Delete the copy of the root key for the bootstrap token whose kid is the argument"},
	{"/api/v1/cluster/administer/ca-show", Placement::here,
	 "Show the cluster CA and the progress of a rotation"},
	{"/api/v1/cluster/administer/ca-rotate", Placement::leader,
	 "Start a cluster CA rotation; the argument without-missing continues it without unreachable nodes"},
	{"/api/v1/cluster/administer/plan-clear", Placement::leader, "Delete an unreadable voter plan"},
	{"/api/v1/cluster/administer/cert-renew", Placement::here, "Renew this node's certificate now"},
}};

void add_administration(Routes &routes, Services &services)
{
	for (const Verb &verb : verbs)
		add(routes, services,
		    {.method = Method::post,
		     .path = verb.path,
		     .access = Access::admin,
		     .reads = Reads::json_body,
		     .placement = verb.placement,
		     .documentation = {.summary = verb.summary,
				       .request = "#ClusterAdminister",
				       .response = R"({"type": "object"})"}},
		    no_administration,
		    [name = std::string(verb.path.substr(verb.path.rfind('/') + 1))](
			    Cluster &cluster, const Call &call) { return administer(cluster, name, call); });
}

} // namespace

void add_cluster_routes(Routes &routes, Services &services)
{
	add_membership(routes, services);
	add_info(routes, services);
	add_administration(routes, services);
	add_backup_route(routes, services);
}

} // namespace neuwerk::api
