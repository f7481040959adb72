// Serves the routes for signing keys, the API's CA and personal tokens, on the local socket only.
#include "api/all_routes.h"
#include "api/certificates/tls_material.h"
#include "api/handling/handling.h"
#include "base/crypto/pki.h"
#include "base/log.h"
#include "base/text.h"

#include <boost/json.hpp>

#include <utility>

namespace neuwerk::api {

namespace {

namespace json = boost::json;
using identity::Identity;
using identity::KeyInfo;

constexpr std::string_view tag = "Auth";
constexpr std::string_view key_schema = R"({"title": "SigningKey", "type": "object", "properties": {
"kid": {"type": "string"}, "public_key": {"type": "string", "description": "32 bytes in base64"},
"created_at": {"type": "string", "format": "date-time"}, "active": {"type": "boolean"},
"signing": {"type": "boolean", "description": "new tokens are signed with it"}}})";
constexpr std::string_view keys_schema =
	R"({"type": "array", "items": {"$ref": "#/components/schemas/SigningKey"}})";
constexpr std::string_view request_schema = R"({"type": "object", "properties": {
"sub": {"type": "string"}, "ttl": {"type": ["string", "null"], "description": "90, 30s, 15m, 12h, 7d"},
"kid": {"type": ["string", "null"]}, "roles": {"type": ["array", "null"], "items": {"type": "string"}}
}, "required": ["sub"]})";
constexpr std::string_view token_schema =
	R"({"type": "object", "properties": {"token": {"type": "string"}}})";
constexpr std::string_view ca_schema = R"({"type": "object", "properties": {
"certificate": {"type": "string", "description": "PEM"},
"fingerprint": {"type": "string", "description": "SHA-256, hexadecimal"}}})";

json::value value_of(const KeyInfo &key)
{
	return json::object{{"kid", key.kid},
			    {"public_key", crypto::to_base64(key.public_key)},
			    {"created_at", key.created_at},
			    {"active", key.active},
			    {"signing", key.signing}};
}

Response list(const Identity &identity)
{
	const auto keys = identity.keys();
	if (!keys)
		return error_response(keys.error());
	json::array all;
	for (const auto &key : *keys)
		all.push_back(value_of(key));
	return {.body = json::serialize(all)};
}

Response rotate(Identity &identity, state::Session &session)
{
	const auto key = identity.rotate_key(session);
	return key ? Response{.body = json::serialize(value_of(*key))} : error_response(key.error());
}

Route ca_route(Services &services)
{
	const auto replace = [&services](const Call &, state::Session &session) {
		const auto pem = rotate_api_ca(services.store, session, services.sealing);
		const auto facts = pem.and_then(crypto::certificate_facts);
		if (!facts)
			return error_response(facts.error());
		return Response{.body = json::serialize(json::object{{"certificate", *pem},
								     {"fingerprint", facts->fingerprint}})};
	};
	return {.method = Method::post,
		.path = "/api/v1/local/api-ca/rotate",
		.access = Access::local,
		.reads = Reads::no_body,
		.placement = Placement::leader,
		.documentation =
			{.tag = tag,
			 .summary = "Replace the API's CA; clients that trust the former one keep working",
			 .response = ca_schema},
		.change = replace};
}

Response retire(Identity &identity, const Call &call, state::Session &session)
{
	const auto retired = identity.retire_key(call.parameters.at(0), session);
	return retired ? Response{.status = 204} : error_response(retired.error());
}

// An unknown role would silently result in a token without a role.
Result<> check_roles(const std::vector<std::string> &roles)
{
	for (const std::string &role : roles) {
		const std::string name = lower(trimmed(role));
		if (!name.empty() && name != cluster_view && !name.starts_with(cache_role) &&
		    !identity::parse_role(name))
			return fail(ErrorKind::invalid_argument,
				    text("unknown role '", role, "': there are admin, readonly, monitor, ",
					 cluster_view, " and ", cache_role, "NAME"));
	}
	return {};
}

Result<identity::MintRequest> read_request(const Request &request, std::int64_t now_s)
{
	const auto body = NW_TRY(Body::parse(request.body));
	auto sub = body.text("sub");
	auto ttl = body.text_or_none("ttl");
	auto kid = body.text_or_none("kid");
	auto roles = body.texts_or_none("roles");
	for (const Error *error : {sub ? nullptr : &sub.error(), ttl ? nullptr : &ttl.error(),
				   kid ? nullptr : &kid.error(), roles ? nullptr : &roles.error()})
		if (error)
			return std::unexpected(*error);
	identity::MintRequest read{std::move(*sub), std::nullopt, std::move(*kid),
				   roles->value_or(std::vector<std::string>{})};
	NW_TRY(check_roles(read.roles));
	if (*ttl) {
		read.ttl_s = NW_TRY(identity::parse_ttl(**ttl, now_s));
	}
	return read;
}

Response mint(Services &services, const Call &call)
{
	const auto request = read_request(call.request, services.now_ms() / 1000);
	if (!request)
		return error_response(request.error());
	const auto token = services.identity.mint(*request);
	if (!token)
		return error_response(token.error());
	// Minting writes no record, so this log line is the audit trail.
	log::info(text("auth: ", call.subject.sub, " at ", call.request.peer, " minted a token: ",
		       json::serialize(json::object{{"sub", request->sub},
						    {"roles", json::value_from(request->roles)}})));
	return {.body = json::serialize(json::object{{"token", *token}})};
}

} // namespace

void add_keys_routes(Routes &routes, Services &services)
{
	Identity &identity = services.identity;
	routes.push_back(ca_route(services));
	routes.push_back({.method = Method::get,
			  .path = "/api/v1/local/keys",
			  .access = Access::local,
			  .reads = Reads::no_body,
			  .placement = Placement::leader_or_stale,
			  .documentation = {.tag = tag,
					    .summary = "List token signing keys, oldest first",
					    .response = keys_schema},
			  .handle = [&](const Call &) { return list(identity); }});
	routes.push_back(
		{.method = Method::post,
		 .path = "/api/v1/local/keys/rotate",
		 .access = Access::local,
		 .reads = Reads::no_body,
		 .placement = Placement::leader,
		 .documentation = {.tag = tag,
				   .summary = "Create a new signing key; existing tokens stay valid",
				   .response = key_schema},
		 .change = [&](const Call &, state::Session &session) { return rotate(identity, session); }});
	routes.push_back({.method = Method::post,
			  .path = "/api/v1/local/keys/{kid}/retire",
			  .access = Access::local,
			  .reads = Reads::no_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = tag,
					    .summary = "Retire a signing key and invalidate its tokens",
					    .success = 204},
			  .change = [&](const Call &call, state::Session &session) {
				  return retire(identity, call, session);
			  }});
	routes.push_back(
		{.method = Method::post,
		 .path = "/api/v1/local/tokens",
		 .access = Access::local,
		 .reads = Reads::json_body,
		 .placement = Placement::here, // every node has the signing key, and nothing is written
		 .documentation = {.tag = tag,
				   .summary = "Mint a token; without roles it reads no data about clients",
				   .request = request_schema,
				   .response = token_schema},
		 .handle = [&](const Call &call) { return mint(services, call); }});
}

} // namespace neuwerk::api
