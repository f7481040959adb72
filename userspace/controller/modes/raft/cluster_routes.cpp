// Implements the routes for cluster membership and administration. A standalone node answers 503.
#include "controller/modes/raft/cluster_routes.h"

#include "api/handling/handling.h"
#include "api/members/cluster_view.h"
#include "base/text.h"

#include <boost/json.hpp>

#include <array>
#include <utility>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

constexpr std::string_view no_administration = "cluster administration requires cluster mode";

Response members(Cluster &cluster)
{
	const auto state = cluster.state();
	if (!state)
		return error_response(state.error());
	return {.body = json::serialize(json::object{{"members", members_of(*state)}})};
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

// A standalone node refuses before it reads the body or the node id.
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
	add_administration(routes, services);
}

} // namespace neuwerk::api
