// Implements the routes of control planes and data planes.
#include "controller/modes/distribution/distribution_routes.h"

#include "api/policy_exchange.h"
#include "api/handling/handling.h"
#include "api/remembered_answers.h"
#include "controller/modes/distribution/config_push.h"
#include "controller/modes/distribution/fleet_json.h"

#include <boost/json.hpp>

namespace neuwerk::api {

using daemon::ControlPlane;
using daemon::Directive;

namespace {

constexpr std::string_view distribution_tag = "Distribution";

// clang-format off
constexpr std::string_view fleet_schema = R"({"type": "array", "items": {"title": "DataPlane", "type": "object", "properties": {
"node_id": {"type": "string"}, "hostname": {"type": "string"}, "version": {"type": "string"},
"config_version": {"type": "integer"}, "config_hash": {"type": "integer"}, "config_hash_hex": {"type": "string"},
"last_heartbeat": {"type": "string", "format": "date-time"}, "status": {"type": "string", "enum": ["connected", "stale"]},
"connection": {"type": "string", "enum": ["open", "closed"]}, "last_error": {"type": ["string", "null"]},
"delivery": {"type": "string", "enum": ["applied", "pending", "held", "refused", "stale", "ahead"]}, "why": {"type": ["string", "null"]},
"via": {"type": ["string", "null"], "description": "its topmost relay"}, "draining": {"type": "boolean"},
"revoked": {"type": "boolean"}, "adoptable": {"type": "boolean", "description": "it trusts the key of an earlier installation"},
"certificate_expires": {"type": ["string", "null"]}, "warnings": {"type": "array", "items": {"type": "object", "properties": {
"code": {"type": "string", "enum": ["clone", "certificate", "hostname_rules", "interception_ca"]}, "message": {"type": "string"}}}},
"interception_ca": {"type": ["string", "null"], "description": "fingerprint of the CA that signed its intermediate"},
"instance_id": {"type": ["string", "null"], "description": "of its EC2 instance, with cloud.aws.report_instance"},
"node_status": {"type": "object"}, "epoch": {"type": "integer"}, "relay": {"type": "boolean"}, "has_data_ports": {"type": "boolean"},
"bundles_sent": {"type": "integer"}, "bytes_sent": {"type": "integer"}}}})";
constexpr std::string_view data_plane_schema = R"({"title": "DataPlaneStatus", "type": "object", "properties": {"role": {"type": "string"},
"node_id": {"type": "string"}, "cp_address": {"type": "string"}, "connected": {"type": "boolean"},
"cut_off": {"type": "boolean", "description": "no newer policy would come"}, "has_config": {"type": "boolean"},
"config_version": {"type": "integer"}, "config_hash": {"type": "integer"}, "config_hash_hex": {"type": "string"},
"last_error": {"type": ["string", "null"]}, "last_reload_error": {"type": ["string", "null"]},
"epoch": {"type": "integer"}, "draining": {"type": "boolean"}}})";
constexpr std::string_view hash_schema = R"({"type": "object", "properties": {"version": {"type": "integer"},
"hash": {"type": "integer"}, "hash_hex": {"type": "string"}, "timestamp": {"type": ["string", "null"]},
"source": {"type": "string"}, "epoch": {"type": "integer"}, "signing_key": {"type": ["string", "null"]}}})";
constexpr std::string_view progress_schema = R"({"title": "DeliveryProgress", "type": "object", "properties": {"version": {"type": "integer"},
"source": {"type": "string"}, "message": {"type": "string"}, "rollout": {"anyOf": [{"title": "Rollout", "type": "object",
"properties": {"stage": {"type": "integer"}, "stages": {"type": "integer"}, "percent": {"type": "integer"}, "waiting": {"type": "string"},
"blocked": {"type": "boolean"}, "canaries": {"type": "array", "items": {"type": "string"}}}}, {"type": "null"}]},
"nodes": {"title": "DeliveryCounts", "type": "object", "properties": {"total": {"type": "integer"}, "applied": {"type": "integer"},
"refused": {"type": "integer"}, "ahead": {"type": "integer"}, "pending": {"type": "integer"}, "stale": {"type": "integer"}, "held": {"type": "integer"}}},
"missing": {"type": "array", "items": {"type": "object"}, "description": "at most 100, the gravest first"},
"warnings": {"type": "array", "items": {"type": "string"}},
"incomplete": {"type": ["string", "null"], "description": "a member that did not answer"}}})";
constexpr std::string_view change_schema = R"({"type": "object", "properties": {"Success": {"type": "boolean"},
"Timestamp": {"type": "string", "format": "date-time"}, "Version": {"type": "integer"},
"Error": {"type": "string", "description": "why Success is false; with status 200 the revision is committed"},
"Nodes": {"$ref": "#/components/schemas/DeliveryCounts"},
"Missing": {"type": "array", "items": {"type": "object"}}, "Warnings": {"type": "array", "items": {"type": "string"}},
"Changes": {"type": "array", "items": {"type": "string"}}}, "optional": ["Error", "Nodes", "Missing", "Warnings"]})";
// clang-format on

Response no_control_plane()
{
	return error_response(404, "not found: this node is no control plane");
}

Response nothing_or(const Result<> &outcome)
{
	return outcome ? Response{.status = 204} : error_response(outcome.error());
}

// A machine that was stolen may be off for weeks, so the revocation of an unknown node is stored.
Response direct_node(ControlPlane &plane, Directive directive, const Call &call, state::Session &session)
{
	const std::string &node_id = call.parameters[0];
	const bool is_set = call.request.method == Method::put;
	const auto is_named = [&](const v1::FleetNode &node) { return node.node().node_id() == node_id; };
	const bool is_unknown = is_set && directive == Directive::revoke &&
				std::ranges::none_of(plane.gather().fleet.nodes(), is_named);
	Response response = nothing_or(plane.direct(session, directive, node_id, is_set));
	if (is_unknown && response.status == 204)
		response.headers.emplace_back(
			"X-Neuwerk-Warning",
			text("no data plane '", node_id,
			     "' is known: the revocation is stored for a node with exactly that id; see "
			     "`neuwerkctl nodes list`"));
	return response;
}

Response roll_back_config(Services &services, ControlPlane &control_plane, const Call &call)
{
	const auto written = call.query_value("revision");
	if (!written)
		return change_response(services, &control_plane, call,
				       control_plane.roll_back(call.subject.sub, request_name(call)));
	const auto revision = parse_number(*written, INT64_MAX);
	if (!revision)
		return error_response(400,
				      text("revision: '", *written, "' is not a revision of the policy"));
	return change_response(services, &control_plane, call,
			       api::roll_back_checked(services, call, *revision, ""));
}

Response rotate_bundle_key(ControlPlane *plane, const Call &, state::Session &session)
{
	const auto key = plane->rotate_signing_key(session);
	if (!key)
		return error_response(key.error());
	return {.body = boost::json::serialize(
			boost::json::object{{"signing_key", crypto::to_base64(*key)}})};
}

Result<std::string> own_fleet_body(const ControlPlane &plane, const Call &call)
{
	using distribution::ObservedPart;
	const auto part =
		parse_number(call.query_value("part").value_or(""), static_cast<int>(ObservedPart::answer));
	return plane
		.own_fleet(part ? std::optional(static_cast<ObservedPart>(*part)) : std::nullopt,
			   crypto::from_base64url(call.query_value("target").value_or("")).value_or(""))
		.SerializeAsString();
}

Result<std::string> hash_body(const ControlPlane &plane, const Call &)
{
	return plane.published_with_hash().transform(
		[&](const daemon::Published &now) { return hash_json(now, plane.public_key()); });
}

void add_fleet_reads(Routes &routes, Services &services, const ControlPlane *control_plane)
{
	const auto add = [&](std::string_view path, Access access, Documentation about, auto ask) {
		about.tag = distribution_tag;
		const auto handle = [control_plane, ask,
				     type = std::string(about.response_type)](const Call &call) {
			if (!control_plane)
				return no_control_plane();
			Result<std::string> body = ask(*control_plane, call);
			return body ? Response{.body = std::move(*body), .content_type = type}
				    : error_response(body.error());
		};
		routes.push_back({Method::get, path, access, Reads::no_body, Placement::here,
				  std::move(about), handle});
	};
	add("/cluster/nodes", Access::view,
	    {.summary = "List the data planes of all control planes", .response = fleet_schema},
	    [&services](const ControlPlane &plane, const Call &) {
		    return plane.status().transform([&](const daemon::FleetStatus &now) {
			    return nodes_json(now.all.fleet, now.published, services.now_ms());
		    });
	    });
	add("/api/v1/config", Access::user,
	    {.summary = "Get the policy as data planes receive it", .response_type = "application/x-yaml"},
	    [](const ControlPlane &plane, const Call &) { return plane.document(); });
	add("/api/v1/config/hash", Access::user,
	    {.summary = "Get the version, hash and signing key of that policy", .response = hash_schema},
	    hash_body);
	add(daemon::own_fleet_path, Access::local,
	    {.summary = "Internal: list the data planes of this member",
	     .response_type = "application/x-protobuf"},
	    own_fleet_body);
	add("/api/v1/config/progress", Access::view,
	    {.summary = "List data planes that lack the current policy, with reasons",
	     .response = progress_schema},
	    [&services](const ControlPlane &plane, const Call &) {
		    return plane.status().transform([&](const daemon::FleetStatus &now) {
			    return boost::json::serialize(progress_object(now, services.now_ms()));
		    });
	    });
	routes.back().placement = Placement::leader_or_stale;
}

void add_fleet_changes(Routes &routes, Services &services, ControlPlane *control_plane)
{
	const auto add = [&](Method method, std::string_view path, Documentation about,
			     auto change) -> Route & {
		about.tag = distribution_tag;
		about.success = about.response.empty() ? 204 : 200;
		Route route{method, path, Access::user, Reads::no_body, Placement::leader, std::move(about)};
		route.change = [control_plane, change](const Call &call, state::Session &session) {
			return control_plane ? change(call, session) : no_control_plane();
		};
		return routes.emplace_back(std::move(route));
	};
	const auto directing = [control_plane](Directive directive) {
		return [control_plane, directive](const Call &call, state::Session &session) {
			return direct_node(*control_plane, directive, call, session);
		};
	};
	add(Method::post, "/api/v1/config",
	    {.summary = "Apply a policy and push it to the data planes, at once or in stages",
	     .request = "#Policy",
	     .response = change_schema,
	     .query = {push_parameters.begin(), push_parameters.end()}},
	    [&services, control_plane](const Call &call, state::Session &) {
		    return push_config(services, *control_plane, call);
	    }).reads = Reads::policy_body;
	add(Method::post, "/api/v1/config/rollback",
	    {.summary = "Push the previous or a given revision to all data planes",
	     .response = change_schema,
	     .query = {"revision"}},
	    [&services, control_plane](const Call &call, state::Session &) {
		    return roll_back_config(services, *control_plane, call);
	    });
	add(Method::post, "/api/v1/config/overrule",
	    {.summary = "Force the current policy on data planes with a newer version"},
	    [control_plane](const Call &, state::Session &session) {
		    return nothing_or(control_plane->overrule(session));
	    });
	add(Method::post, "/api/v1/config/adopt",
	    {.summary = "Take over the data planes of an earlier installation", .response = change_schema},
	    [&services, control_plane](const Call &call, state::Session &) {
		    return adopt_fleet(services, *control_plane, call);
	    });
	add(Method::post, "/api/v1/local/bundle-key/rotate",
	    {.summary = "Replace the key that signs bundles; data planes follow",
	     .response = R"({"type": "object", "properties": {"signing_key": {"type": "string"}}})"},
	    std::bind_front(rotate_bundle_key, control_plane))
		.access = Access::local;
	add(Method::post, "/api/v1/config/promote",
	    {.summary = "Pass the current stage of a roll-out without waiting"},
	    [control_plane](const Call &call, state::Session &) {
		    return nothing_or(control_plane->promote(call.subject.sub));
	    });
	add(Method::erase, "/api/v1/nodes/{name}", {.summary = "Forget a data plane that is gone"},
	    [control_plane](const Call &call, state::Session &) {
		    return nothing_or(control_plane->forget(call.subject.sub, call.parameters[0]));
	    });
	constexpr std::string_view drained = "/api/v1/nodes/{name}/drained",
				   revoked = "/api/v1/nodes/{name}/revoked";
	add(Method::put, drained, {.summary = "Drain a data plane, so that it reports not ready"},
	    directing(Directive::drain));
	add(Method::erase, drained, {.summary = "Stop draining a data plane"}, directing(Directive::drain));
	add(Method::put, revoked, {.summary = "Revoke a data plane and its certificate"},
	    directing(Directive::revoke));
	add(Method::erase, revoked, {.summary = "Readmit a revoked data plane"},
	    directing(Directive::revoke));
}

} // namespace

void add_distribution_routes(Routes &routes, Services &services, daemon::PolicyComponent &policy,
			     daemon::ControlPlane *control_plane, const daemon::Subscription *subscription)
{
	add_fleet_reads(routes, services, control_plane);
	add_fleet_changes(routes, services, control_plane);
	if (control_plane)
		services.unconfirmed_data_planes = [control_plane] {
			return control_plane->status()
				.transform(daemon::unconfirmed_nodes)
				.value_or(
					std::vector<std::string>{"the data planes, whose state is unknown"});
		};
	const auto status = [subscription](const Call &) {
		return subscription ? Response{.body = daemon::status_json(subscription->node_id(),
									   subscription->status())}
				    : error_response(404, "not found: this node is no data plane");
	};
	const auto reload = [&services, &policy, control_plane](const Call &call) {
		return change_response(services, control_plane, call, policy.reload());
	};
	routes.push_back({Method::get,
			  "/cluster/status",
			  Access::user,
			  Reads::no_body,
			  Placement::here,
			  {distribution_tag, "Get this data plane's connection and policy status", "",
			   data_plane_schema},
			  status});
	routes.push_back({Method::post,
			  "/reload",
			  Access::user,
			  Reads::no_body,
			  Placement::here,
			  {distribution_tag, "Reload policy.file, like SIGHUP; 403 on a data plane", "",
			   change_schema},
			  reload});
}

void open_distribution_reads(Routes &routes, bool is_data_plane)
{
	for (Route &route : routes) {
		const bool only_reads = route.method == Method::get && route.placement == Placement::here;
		const bool only_refuses = is_data_plane && route.method == Method::post;
		if (route.documentation.tag == distribution_tag && route.access != Access::local &&
		    (only_reads || only_refuses))
			route.access = Access::open;
	}
}

} // namespace neuwerk::api
