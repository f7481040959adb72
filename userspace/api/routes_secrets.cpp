// Manages the secrets that a configuration refers to as <secrets.NAME>. They are sealed, and no route returns
// their values.
#include "api/all_routes.h"
#include "api/handling/handling.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/records/records.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace {

constexpr std::size_t secret_limit_count = 256, secret_limit_bytes = 4096;
constexpr std::string_view secret_path = "/api/v1/secrets/{name}";
constexpr std::string_view secret_schema =
	R"({"type": "object", "properties": {"value": {"type": "string"}}, "required": ["value"]})";
constexpr std::string_view secrets_schema = R"({"type": "array", "items": {"type": "object", "properties": {
"name": {"type": "string"}, "updated_at": {"type": "string", "format": "date-time"}}}})";

Response list_secrets(Services &services)
{
	const auto stored = services.store.list(records::key::secrets);
	if (!stored)
		return error_response(stored.error());
	boost::json::array list;
	for (const state::Record &record : *stored)
		list.push_back({{"name", record.key.substr(records::key::secrets.size())},
				{"updated_at", format_time(record.changed_ms)}});
	return {.body = boost::json::serialize(list)};
}

Result<state::Operation> secret_change(Services &services, const Call &call, const state::Session &session)
{
	const std::string &name = call.parameters[0], key = text(records::key::secrets, name);
	if (!is_plain_name(name))
		return fail(ErrorKind::invalid_argument, text("the name of a secret has ", plain_name_rule));
	const auto stored = session.list(records::key::secrets);
	if (!stored)
		return tl::unexpected(stored.error());
	const bool is_there = std::ranges::count(*stored, key, &state::Record::key) != 0;
	if (call.request.method == Method::erase)
		return is_there ? Result<state::Operation>(state::erase(key))
				: fail(ErrorKind::not_found, text("there is no secret ", name));
	std::string value;
	Fields fields(call.request.body);
	fields.required("value", value);
	if (const auto read = fields.result(); !read)
		return tl::unexpected(read.error());
	if (is_blank(value) || value.size() > secret_limit_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("secret ", name, ": it has 1 to ", secret_limit_bytes, " bytes"));
	if (!is_there && stored->size() >= secret_limit_count)
		return fail(ErrorKind::conflict,
			    text("there are ", secret_limit_count, " secrets: delete one first"));
	return state::put(key, crypto::seal(services.sealing, value));
}

} // namespace

void add_secrets_routes(Routes &routes, Services &services)
{
	routes.push_back({Method::get,
			  "/api/v1/secrets",
			  Access::admin,
			  Reads::no_body,
			  Placement::leader_or_stale,
			  {"Fabric", "List the names of stored secrets", "", secrets_schema},
			  [&services](const Call &) { return list_secrets(services); }});
	const auto change = [&services](const Call &call, state::Session &session) {
		const auto written =
			secret_change(services, call, session).and_then([&](state::Operation &&operation) {
				return session.write({std::move(operation)});
			});
		return written ? Response{.status = 204} : error_response(written.error());
	};
	routes.push_back({Method::put,
			  secret_path,
			  Access::admin,
			  Reads::json_body,
			  Placement::leader,
			  {.tag = "Fabric",
			   .summary = "Set a secret; a fabric reads it when it starts",
			   .request = secret_schema,
			   .success = 204}});
	routes.back().change = change;
	routes.push_back({Method::erase,
			  secret_path,
			  Access::admin,
			  Reads::no_body,
			  Placement::leader,
			  {.tag = "Fabric", .summary = "Delete a secret", .success = 204}});
	routes.back().change = change;
}

} // namespace neuwerk::api
