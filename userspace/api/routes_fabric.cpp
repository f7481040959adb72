// Routes: fabrics, their keys, events, blocks and caches. None needs a leader.
#include "api/all_routes.h"
#include "api/handling/handling.h"
#include "base/spelling.h"
#include "base/text.h"

namespace neuwerk::api {

namespace {

constexpr std::int64_t cache_default_ttl_s = 3600;
constexpr std::int64_t token_skew_s = 120; // beyond the leeway that a token's end has
constexpr std::string_view octets = "application/octet-stream";

// clang-format off
constexpr std::string_view plane_schema = R"({"type": "object", "properties": {
"signer": {"type": "string", "description": "of this node's guarded events, for event_acl of others"},
"fabrics": {"type": "array", "items": {"type": "object"}}, "warnings": {"type": "array", "items": {"type": "string"}}}})";
constexpr std::string_view emission_schema = R"({"type": "object", "properties": {"topic": {"type": "string"},
"subject": {"type": "string"}, "payload": {"type": "string"}, "ttl": {"type": "string", "description": "as 30m or 1h"},
"fabric": {"type": "string", "description": "absent: all"}}, "required": ["topic", "subject"]})";
constexpr std::string_view emitted_schema = R"({"type": "object", "properties": {"topic": {"type": "string"},
"subject": {"type": "string"}, "until": {"type": ["string", "null"]}, "fabrics": {"type": "array", "items": {"type": "string"}},
"scope": {"type": "string", "enum": ["node", "cluster", "fabric"], "description": "where the event applies"},
"warnings": {"type": "array", "items": {"type": "string"}}}})";
constexpr std::string_view blocks_schema = R"({"type": "array", "items": {"type": "object", "properties": {
"network": {"type": "string"}, "since": {"type": "string"}, "until": {"type": "string"}, "by": {"type": "string"},
"reason": {"type": "string"}, "exempt": {"type": "array", "items": {"type": "string"}}}}})";
constexpr std::string_view key_schema = R"({"type": "object", "properties": {"key": {"type": "string",
"description": "for add the key itself, otherwise its id"}}, "required": ["key"]})";
constexpr std::string_view ring_schema = R"({"type": "object", "properties": {"key_id": {"type": "string"},
"members": {"type": "integer"}, "warnings": {"type": "array", "items": {"type": "string"}}}})";
// clang-format on

Response json_or_error(Result<std::string> body)
{
	return body ? Response{.body = std::move(*body)} : error_response(body.error());
}

// Whoever has found a token in the wrong place may hand it in as it is.
Result<> name_token(Services &services, Emission &emission)
{
	if (emission.topic != "token.revoked" || emission.subject.find('.') == std::string::npos)
		return {};
	const auto subject = services.identity.check_token(trimmed(emission.subject));
	if (!subject)
		return fail(ErrorKind::invalid_argument,
			    text("subject: this node refuses that token already: ", subject.error().what));
	emission.subject = subject->token_id;
	if (subject->expires_s && !emission.ttl_s)
		emission.ttl_s = *subject->expires_s - services.now_ms() / 1000 + token_skew_s;
	return {};
}

Result<std::string> emit(Services &services, const Call &call)
{
	Emission emission{.actor = call.subject.sub, .peer = call.request.peer};
	std::string ttl;
	Fields fields(call.request.body);
	fields.required("topic", emission.topic);
	fields.required("subject", emission.subject);
	fields.optional("payload", emission.payload);
	fields.optional("ttl", ttl);
	fields.optional("fabric", emission.fabric);
	const auto read_ttl = [&] {
		return ttl.empty() ? Result<>()
				   : identity::parse_ttl(ttl, services.now_ms() / 1000)
					     .map([&](std::int64_t ttl_s) { emission.ttl_s = ttl_s; });
	};
	return fields.result()
		.and_then(read_ttl)
		.and_then([&] { return name_token(services, emission); })
		.and_then([&] { return services.fabrics->emit(emission); });
}

Result<std::string> change_ring(Services &services, const Call &call)
{
	std::string key;
	Fields fields(call.request.body);
	fields.required("key", key);
	return fields.result().and_then(
		[&] { return services.fabrics->change_ring(call.parameters[0], call.parameters[1], key); });
}

Response use_cache(Services &services, const Call &call)
{
	const std::string &cache = call.parameters[0], &key = call.parameters[1];
	if (const std::string role = text(cache_role, lower(cache));
	    !call.subject.is_admin() && !call.subject.has_role(role))
		return error_response(403, text("role admin or ", role, " required"));
	if (call.request.method == Method::get) {
		auto value = services.fabrics->cached(cache, key);
		return value ? Response{.body = std::move(*value), .content_type = std::string(octets)}
			     : error_response(value.error());
	}
	const auto ttl = call.query_value("ttl");
	const auto ttl_s = ttl && !is_blank(*ttl) ? identity::parse_ttl(*ttl, services.now_ms() / 1000)
						  : cache_default_ttl_s;
	const auto value =
		call.request.method == Method::put ? std::optional(call.request.body) : std::nullopt;
	const auto owner = ttl_s.and_then(
		[&](std::int64_t life_s) { return services.fabrics->cache(cache, key, value, life_s); });
	if (!owner)
		return error_response(owner.error());
	return {.status = 204,
		.headers = owner->empty() ? Headers() : Headers{{std::string(node_header), *owner}}};
}

Response open_tunnel(Services &services, const Call &call)
{
	if (!equal_names(call.request.header("upgrade").value_or(""), "websocket"))
		return error_response(400, "this is where members of a fabric open a WebSocket");
	auto stream = services.fabrics->open_stream(call.query_value("fabric").value_or("default"));
	if (!stream)
		return error_response(stream.error());
	return {.status = 101, .tunnel = std::make_shared<Fd>(std::move(*stream))};
}

} // namespace

void add_fabric_routes(Routes &routes, Services &services)
{
	const auto add = [&](Method method, std::string_view path, Access access, Documentation about,
			     Response (*handle)(Services &, const Call &)) -> Route & {
		about.tag = "Fabric";
		const Reads reads = about.request.empty() ? Reads::no_body : Reads::json_body;
		return routes.emplace_back(Route{
			method, path, access, reads, Placement::here, std::move(about),
			[&services, handle](const Call &call) {
				return services.fabrics ? handle(services, call)
							: error_response(503, "this node serves no fabric");
			}});
	};
	add(Method::get, "/api/v1/fabrics", Access::view,
	    {.summary = "List this node's fabrics with their members and keys", .response = plane_schema},
	    [](Services &own, const Call &) { return Response{.body = own.fabrics->describe()}; });
	add(Method::post, "/api/v1/fabrics/{name}/keys/{verb}", Access::admin,
	    {.summary = "Add, use or remove a shared key on every member that is up",
	     .request = key_schema,
	     .response = ring_schema},
	    [](Services &own, const Call &call) { return json_or_error(change_ring(own, call)); });
	add(Method::post, "/api/v1/events", Access::admin,
	    {.summary = "Emit an event: a revocation, a block or custom.*",
	     .request = emission_schema,
	     .response = emitted_schema},
	    [](Services &own, const Call &call) { return json_or_error(emit(own, call)); });
	add(Method::get, "/api/v1/events/stream", Access::view,
	    {.summary = "Stream new fabric events from all nodes", .response_type = "text/event-stream"},
	    [](Services &own, const Call &) {
		    return Response{.content_type = "text/event-stream",
				    .headers = {{"cache-control", "no-cache"}},
				    .stream = own.fabrics->watch_events()};
	    });
	add(Method::get, "/api/v1/blocks", Access::user,
	    {.summary = "List the active temporary blocks on this node", .response = blocks_schema},
	    [](Services &own, const Call &) { return Response{.body = own.fabrics->blocks()}; });
	constexpr std::string_view entry = "/api/v1/caches/{name}/{key}";
	add(Method::get, entry, Access::token,
	    {.summary = "Read a cache entry; needs the role admin or cache.NAME", .response_type = octets},
	    use_cache);
	add(Method::put, entry, Access::token,
	    {.summary = "Store the request body as a cache entry",
	     .request = R"({"type": "string"})",
	     .query = {"ttl"},
	     .success = 204},
	    use_cache);
	add(Method::erase, entry, Access::token, {.summary = "Delete a cache entry", .success = 204},
	    use_cache);
	add(Method::get, "/cluster", Access::open,
	    {.summary = "Internal: WebSocket for fabric members, authenticated by the fabric key",
	     .query = {"fabric"},
	     .success = 101},
	    open_tunnel)
		.quick = true;
}

} // namespace neuwerk::api
