// Lists the valid tokens of a subject, and those that were created with them.
#include "features/sessions/affected_tokens.h"

#include "api/handling/handling.h"
#include "base/timestamps.h"
#include "features/sessions/created_tokens.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;

// clang-format off
constexpr std::string_view affected_schema = R"({"title": "AffectedTokens", "type": "object", "properties": {
"own": {"type": "array", "description": "those of the service account sub; the tokens of a person are not recorded",
"items": {"title": "AffectedToken", "type": "object", "properties": {"id": {"type": "string", "format": "uuid"},
"name": {"type": ["string", "null"]}, "service_account_id": {"type": "string", "format": "uuid"}}}},
"created": {"type": "array", "items": {"$ref": "#/components/schemas/AffectedToken"}}}})";
// clang-format on

bool has_ended(const api::Services &services, const identity::TokenMeta &token)
{
	return token.revoked_at ||
	       (token.expires_at &&
		parse_time_ms(*token.expires_at).value_or(INT64_MAX) < services.now_ms()) ||
	       services.is_revoked({.sub = token.service_account_id,
				    .token_id = token.id,
				    .issued_s = parse_time_ms(token.created_at).value_or(0) / 1000,
				    .creators = token.creators});
}

Result<json::object> list_affected(const api::Services &services, const api::Call &call)
{
	const std::string written_id = call.query_value("token_id").value_or("");
	const TokenOrigin origin{api::parse_uuid(written_id).value_or(""),
				 call.query_value("sub").value_or("")};
	if (origin.sub.empty() || origin.token_id.empty() != written_id.empty())
		return fail(ErrorKind::invalid_argument, "sub is required, and token_id must be a UUID");
	std::vector<identity::TokenMeta> own;
	if (crypto::canonical_uuid(origin.sub))
		own = NW_TRY(services.identity.tokens(origin.sub));
	const auto is_own = [&](const identity::TokenMeta &token) {
		return origin.token_id.empty() ? token.service_account_id == origin.sub
					       : token.id == origin.token_id;
	};
	auto created = NW_TRY(find_created_tokens(services.store, origin, services.now_ms())).certain;
	std::erase_if(own, std::not_fn(is_own));
	std::erase_if(created, is_own);
	const auto listed = [&](const std::vector<identity::TokenMeta> &tokens) {
		json::array items;
		for (const identity::TokenMeta &token : tokens)
			if (!has_ended(services, token))
				items.push_back(
					{{"id", token.id},
					 {"name", token.name ? json::value(*token.name) : json::value()},
					 {"service_account_id", token.service_account_id}});
		return items;
	};
	return json::object{{"own", listed(own)}, {"created", listed(created)}};
}

} // namespace

void add_affected_tokens_route(api::Routes &routes, const api::Services &services)
{
	routes.push_back(
		{.method = api::Method::get,
		 .path = "/api/v1/auth/affected-tokens",
		 .access = api::Access::admin,
		 .reads = api::Reads::no_body,
		 .placement = api::Placement::leader_or_stale,
		 .documentation =
			 {.tag = "Auth",
			  .summary = "List the tokens that the revocation of a user or of one token ends",
			  .response = affected_schema,
			  .query = {"sub", "token_id"}},
		 .handle = [&services](const api::Call &call) {
			 const auto affected = list_affected(services, call);
			 return affected ? api::Response{.body = json::serialize(*affected)}
					 : api::error_response(affected.error());
		 }});
}

} // namespace neuwerk::daemon
