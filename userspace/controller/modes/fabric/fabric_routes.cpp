// Serves the routes for fabrics, keys, events and caches. None of them needs a leader.
#include "controller/modes/fabric/fabric_node.h"

#include "api/handling/handling.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "controller/component/context.h"
#include "cluster/fabric/keys.h"
#include "controller/modes/fabric/fabric_peers.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;
using api::Access, api::Call, api::error_response, api::Fields, api::Method, api::Response;

constexpr std::int64_t cache_default_ttl_s = 3600;
constexpr std::string_view octets = "application/octet-stream";

// clang-format off
constexpr std::string_view fabrics_schema = R"({"type": "object", "properties": {
"signer": {"type": "string", "description": "of this node's guarded events, for event_acl of others"},
"fabrics": {"type": "array", "items": {"title": "Fabric", "type": "object", "properties": {"name": {"type": "string"},
"state": {"type": "string", "description": "joined, catching up or out"}, "transports": {"type": "array", "items": {"type": "string"}},
"key_is_trusted": {"type": "boolean"}, "compression": {"type": "boolean"}, "members_up": {"type": "integer"}, "refused": {"type": "object"},
"seeds": {"type": "array", "items": {"type": "object"}}, "keys": {"type": "array", "items": {"type": "object"}},
"members": {"type": "array", "items": {"title": "FabricMember", "type": "object", "properties": {"id": {"type": "string"},
"name": {"type": "string"}, "uuid": {"type": "string"}, "is_self": {"type": "boolean"}, "state": {"type": "string"}, "zone": {"type": "string"},
"version": {"type": "string"}, "endpoint": {"type": "string"}, "transports": {"type": "array", "items": {"type": "string"}},
"listeners": {"type": "array", "items": {"type": "object"}}, "answers_udp": {"type": ["boolean", "null"]}, "signer": {"type": "string"},
"clock_offset_ms": {"type": ["integer", "null"]}, "heard_ms_ago": {"type": ["integer", "null"]}, "trusted": {"type": "boolean"},
"instance_id": {"type": ["string", "null"], "description": "of its EC2 instance, with discovery by tag"},
"drained": {"type": "boolean", "description": "only in cluster info, once the member has reported it"}}, "optional": ["drained"]}}}}},
"warnings": {"type": "array", "items": {"type": "string"}}}})";
constexpr std::string_view event_request_schema = R"({"type": "object", "properties": {"topic": {"type": "string"},
"subject": {"type": "string"}, "payload": {"type": "string"}, "ttl": {"type": "string", "description": "as 30m or 1h"},
"keep_created_tokens": {"type": "boolean", "description": "a revocation only lists the tokens that its subject has created"},
"fabric": {"type": "string", "description": "absent: all"}}, "required": ["topic", "subject"]})";
constexpr std::string_view emitted_schema = R"({"title": "EmittedEvent", "type": "object", "properties": {"topic": {"type": "string"},
"subject": {"type": "string"}, "until": {"type": ["string", "null"]}, "fabrics": {"type": "array", "items": {"type": "string"}},
"scope": {"type": "string", "enum": ["node", "cluster", "fabric"], "description": "where the event applies"},
"reached_peer": {"type": "boolean", "description": "another member of a fabric has answered"},
"other_addresses": {"type": "array", "items": {"type": "string"}, "description": "unblocked addresses of a blocked neighbour"},
"revoked_tokens": {"type": "array", "description": "the tokens that the subject has created", "items": {"title": "RevokedToken", "type": "object",
"properties": {"id": {"type": "string"}, "service_account_id": {"type": "string"}, "name": {"type": "string"}}}},
"warnings": {"type": "array", "items": {"type": "string"}}}})";
constexpr std::string_view key_schema = R"({"type": "object", "properties": {"key": {"type": "string",
"description": "for add the key itself, otherwise its id"}}, "required": ["key"]})";
constexpr std::string_view ring_schema = R"({"type": "object", "properties": {"key_id": {"type": "string"},
"members": {"type": "integer"}, "warnings": {"type": "array", "items": {"type": "string"}}}})";
// clang-format on

std::string emitted_json(const EmittedEvent &event)
{
	const std::int64_t until_ms = event.restriction.until_ms;
	const char *scope_without_fabric = event.is_committed ? "cluster" : "node";
	json::array revoked;
	for (const RevokedToken &each : event.revoked_tokens)
		revoked.push_back({{"id", each.id},
				   {"service_account_id", each.service_account_id},
				   {"name", each.name}});
	return json::serialize(json::object{
		{"topic", event.restriction.topic},
		{"subject", event.restriction.subject},
		{"until", until_ms == never_ms ? json::value() : json::value(format_time(until_ms))},
		{"scope", event.fabrics.empty() ? scope_without_fabric : "fabric"},
		{"fabrics", json::value_from(event.fabrics)},
		{"reached_peer", event.has_reached_peer},
		{"other_addresses", json::value_from(event.other_addresses)},
		{"revoked_tokens", std::move(revoked)},
		{"warnings", json::value_from(event.warnings)}});
}

Response emit(FabricEvents &events, std::int64_t now_ms, const Call &call)
{
	EventRequest request{.actor = call.subject.sub, .peer = call.request.peer};
	std::string ttl;
	Fields fields(call.request.body);
	fields.required("topic", request.topic);
	fields.required("subject", request.subject);
	fields.optional("payload", request.payload);
	fields.optional("ttl", ttl);
	fields.optional("fabric", request.fabric);
	fields.optional("keep_created_tokens", request.keeps_created_tokens);
	const auto read_ttl = [&] {
		return ttl.empty()
			       ? Result<>()
			       : identity::parse_ttl(ttl, now_ms / 1000).transform([&](std::int64_t ttl_s) {
					 request.ttl_s = ttl_s;
				 });
	};
	const auto event = fields.result().and_then(read_ttl).and_then([&] { return events.emit(request); });
	return event ? Response{.body = emitted_json(*event)} : error_response(event.error());
}

Response change_ring(KeyRotation &rotation, const Call &call)
{
	std::string key;
	Fields fields(call.request.body);
	fields.required("key", key);
	const auto step = fields.result().and_then(
		[&] { return rotation.change_ring(call.parameters[0], call.parameters[1], key); });
	if (!step)
		return error_response(step.error());
	return {.body = json::serialize(json::object{{"key_id", fabric::name_of_key(step->key_id)},
						     {"members", step->member_count},
						     {"warnings", json::value_from(step->warnings)}})};
}

Response use_cache(Caches &caches, const RequestRouter &router, std::int64_t now_ms, const Call &call)
{
	const std::string &cache = call.parameters[0], &key = call.parameters[1];
	if (const std::string role = text(api::cache_role, lower(cache));
	    !call.subject.is_admin() && !call.subject.has_role(role))
		return error_response(403, text("role admin or ", role, " required"));
	if (call.request.method == Method::get) {
		auto value = caches.get(cache, key);
		return value ? Response{.body = std::move(*value), .content_type = std::string(octets)}
			     : error_response(value.error());
	}
	const auto ttl = call.query_value("ttl");
	const auto ttl_s =
		ttl && !is_blank(*ttl) ? identity::parse_ttl(*ttl, now_ms / 1000) : cache_default_ttl_s;
	const auto value =
		call.request.method == Method::put ? std::optional(call.request.body) : std::nullopt;
	const auto written =
		ttl_s.and_then([&](std::int64_t valid_s) { return caches.put(cache, key, value, valid_s); });
	return written ? Response{.status = 204, .headers = router.own_header()}
		       : error_response(written.error());
}

Response open_tunnel(const Links &links, const Call &call)
{
	if (!api::equal_names(call.request.header("upgrade").value_or(""), "websocket"))
		return error_response(400, "this is where members of a fabric open a WebSocket");
	// The caller is not authenticated, so the errors give no details.
	const auto link = links.find(call.query_value("fabric").value_or("default"));
	if (!link || !(*link)->config().websocket)
		return error_response(404, "not found");
	const auto service = (*link)->service();
	if (!service)
		return error_response(503, "the fabric is not running");
	auto stream = (*service)->open_stream();
	if (!stream)
		return error_response(stream.error());
	return {.status = 101, .tunnel = std::make_shared<Fd>(std::move(*stream))};
}

} // namespace

void FabricNode::add_routes(api::Routes &routes, api::Services &services)
{
	services.peers.push_back(std::make_shared<FabricPeers>(
		router(), services.identity, !context_.config.gossip.records_fabric.empty()));
	const auto add = [&](Method method, std::string_view path, Access access, api::Documentation about,
			     std::function<Response(const Call &)> handle) {
		about.tag = "Fabric";
		const auto reads = about.request.empty() ? api::Reads::no_body : api::Reads::json_body;
		auto if_connected = [this, handle = std::move(handle)](const Call &call) {
			const auto connected = check_connected();
			return connected ? handle(call) : error_response(connected.error());
		};
		routes.push_back({method, path, access, reads, api::Placement::here, std::move(about),
				  std::move(if_connected)});
	};
	add(Method::get, "/api/v1/fabrics", Access::view,
	    {.summary = "List this node's fabrics with their members and keys", .response = fabrics_schema},
	    [this](const Call &) { return Response{.body = status_json(status())}; });
	add(Method::post, "/api/v1/fabrics/{name}/keys/{verb}", Access::admin,
	    {.summary = "Add, use or remove a shared key on every member that is up",
	     .request = key_schema,
	     .response = ring_schema},
	    [this](const Call &call) { return change_ring(key_rotation_, call); });
	add(Method::post, "/api/v1/events", Access::admin,
	    {.summary = "Emit an event: a revocation, a block or custom.*",
	     .request = event_request_schema,
	     .response = emitted_schema},
	    [this](const Call &call) { return emit(events_, context_.now_ms(), call); });
	add(Method::get, "/api/v1/events/stream", Access::view,
	    {.summary = "Stream new fabric events from all nodes", .response_type = "text/event-stream"},
	    [this](const Call &) {
		    return Response{.content_type = "text/event-stream",
				    .headers = {{"cache-control", "no-cache"}},
				    .stream = events_.feed().subscribe()};
	    });
	const auto cache = [this](const Call &call) {
		return use_cache(caches_, router_, context_.now_ms(), call);
	};
	constexpr std::string_view entry = "/api/v1/caches/{name}/{key}";
	add(Method::get, entry, Access::token,
	    {.summary = "Read a cache entry; needs the role admin or cache.NAME", .response_type = octets},
	    cache);
	add(Method::put, entry, Access::token,
	    {.summary = "Store the request body as a cache entry",
	     .request = R"({"type": "string"})",
	     .query = {"ttl"},
	     .success = 204},
	    cache);
	add(Method::erase, entry, Access::token, {.summary = "Delete a cache entry", .success = 204}, cache);
	add(Method::get, "/cluster", Access::open,
	    {.summary = "Internal: WebSocket for fabric members, authenticated by the fabric key",
	     .query = {"fabric"},
	     .success = 101},
	    [this](const Call &call) { return open_tunnel(links_, call); });
	routes.back().quick = true;
}

} // namespace neuwerk::daemon
