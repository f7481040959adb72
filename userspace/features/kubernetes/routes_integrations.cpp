// Serves the routes that manage Kubernetes integrations.
#include "features/kubernetes/routes_integrations.h"

#include "api/handling/handling.h"
#include "api/handling/stored_integrations.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/records/records.h"

namespace neuwerk::api {

namespace {

// The fields of both POST and PUT. They are validated without surrounding blanks, and stored verbatim.
struct Connection {
	std::string api_server_url, ca_cert_pem, service_account_token;
};

void read_connection(Fields &fields, Connection &into)
{
	fields.required("api_server_url", into.api_server_url);
	fields.required("ca_cert_pem", into.ca_cert_pem);
	fields.required("service_account_token", into.service_account_token);
}

// The order of the checks is part of the API, because a client sees only the first error.
Result<> check_connection(const Connection &connection)
{
	const auto refuse = [](std::string_view why) {
		return fail(ErrorKind::invalid_argument, std::string(why));
	};
	if (is_blank(connection.api_server_url))
		return refuse("api_server_url is required");
	const auto url = parse_url(trimmed(connection.api_server_url));
	if (!url)
		return refuse("api_server_url must be a valid absolute URL");
	if (url->host.empty())
		return refuse("api_server_url must include a host");
	if (!is_safe_to_call(*url))
		return refuse("api_server_url must use https (http is allowed only for loopback test "
			      "endpoints)");
	if (is_blank(connection.ca_cert_pem))
		return refuse("ca_cert_pem is required");
	if (is_blank(connection.service_account_token))
		return refuse("service_account_token is required");
	return {};
}

void connect(Integration &integration, const Connection &connection, const crypto::SealingKey &sealing)
{
	integration.api_server_url = connection.api_server_url;
	integration.ca_cert_pem = connection.ca_cert_pem;
	// A token goes into a header line: the line break at the end of a token file is not part of it.
	integration.token_envelope = crypto::seal(sealing, trimmed(connection.service_account_token));
	integration.token_expires_s = records::expiry_of_token(trimmed(connection.service_account_token));
}

Result<> check_integration_limit(const state::Session &session)
{
	const auto names = NW_TRY(session.list(records::key::integration_names));
	if (names.size() >= records::integration_limit_count)
		return fail(ErrorKind::resource_exhausted,
			    text("integrations: there are ", names.size(), " already, the limit is ",
				 records::integration_limit_count, ": delete some"));
	return {};
}

Result<Integration> create(Services &services, const Call &call, state::Session &session)
{
	std::string name, kind;
	Connection connection;
	Fields fields(call.request.body);
	fields.required("name", name);
	fields.required("kind", kind);
	read_connection(fields, connection);
	NW_TRY(fields.result());
	if (lower(trimmed(kind)) != "kubernetes")
		return fail(ErrorKind::invalid_argument, "kind must be kubernetes");
	if (is_blank(name))
		return fail(ErrorKind::invalid_argument, "name is required");
	if (name.size() > records::integration_name_limit_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("name: longer than ", records::integration_name_limit_bytes, " bytes"));
	NW_TRY(check_connection(connection));
	NW_TRY(check_integration_limit(session));

	const std::int64_t now_ms = services.now_ms();
	Integration integration{.id = crypto::random_uuid(),
				.created_at = format_time(now_ms),
				.created_ms = now_ms,
				.name = std::string(trimmed(name))};
	connect(integration, connection, services.sealing);
	const std::string name_key = records::integration_name_key(name);
	const auto written =
		session.write({state::require(name_key, 0), state::put(name_key, integration.id),
			       state::put(records::integration_key(integration.id), record_of(integration))});
	if (!written && written.error().kind == ErrorKind::conflict)
		return fail(ErrorKind::conflict, "integration already exists");
	if (!written)
		return std::unexpected(written.error());
	return integration;
}

// The body is validated before the name is looked up, so 400 takes precedence over 404.
Result<Integration> update(Services &services, const Call &call, state::Session &session)
{
	Connection connection;
	Fields fields(call.request.body);
	read_connection(fields, connection);
	NW_TRY(fields.result());
	NW_TRY(check_connection(connection));
	const auto found = NW_TRY(find_integration(services.store, call.parameters.at(0)));

	const std::string key = records::integration_key(found.integration.id);
	Integration after;
	const auto reconnect = [&](const std::optional<std::string> &current) -> Result<std::string> {
		if (!current)
			return fail(ErrorKind::not_found, "integration not found");
		after = NW_TRY(records::integration_of(key, *current));
		connect(after, connection, services.sealing);
		return record_of(after);
	};
	NW_TRY(rewrite(session, key, reconnect));
	return after;
}

// Retries if the record is updated between the lookup and the deletion.
Response remove(Services &services, const Call &call, state::Session &session)
{
	const std::string &name = call.parameters.at(0);
	const auto removed = [&]() -> Result<std::optional<bool>> {
		const auto found = NW_TRY(find_integration(services.store, name));
		const std::string key = records::integration_key(found.integration.id);
		return state::unless_lost(
			session.write({state::require(key, found.revision), state::erase(key),
				       state::erase(records::integration_name_key(found.integration.name))}),
			true);
	};
	const auto done = state::optimistically(text("integration ", name), removed);
	return done ? Response{.status = 204} : error_response(done.error());
}

Response show_all(Services &services)
{
	const auto all = integrations(services.store);
	if (!all)
		return error_response(all.error());
	std::string body = "[";
	for (const Integration &integration : *all)
		body += text(body.size() > 1 ? "," : "", view_of(integration));
	return {.body = body + "]"};
}

Response show(const Result<Integration> &integration)
{
	if (!integration)
		return error_response(integration.error());
	return {.body = view_of(*integration)};
}

Response show_one(Services &services, const Call &call)
{
	const auto found = find_integration(services.store, call.parameters.at(0));
	if (!found)
		return error_response(found.error());
	return show(found->integration);
}

} // namespace

void add_integrations_routes(Routes &routes, Services &services)
{
	constexpr std::string_view all = "/api/v1/integrations", one = "/api/v1/integrations/{name}";
	routes.push_back(
		{.method = Method::get,
		 .path = all,
		 .access = Access::user,
		 .reads = Reads::no_body,
		 .placement = Placement::leader_or_stale,
		 .documentation =
			 {.tag = "Integrations",
			  .summary = "List integrations, oldest first",
			  .response =
				  R"({"type":"array","items":{"$ref":"#/components/schemas/Integration"}})"},
		 .handle = [&services](const Call &) { return show_all(services); }});
	routes.push_back(
		{.method = Method::post,
		 .path = all,
		 .access = Access::user,
		 .reads = Reads::json_body,
		 .placement = Placement::leader,
		 .documentation = {.tag = "Integrations",
				   .summary = "Store a Kubernetes integration; 409 if the name is taken",
				   .request = "#IntegrationCreate",
				   .response = "#Integration"},
		 .change = [&services](const Call &call, state::Session &session) {
			 return show(create(services, call, session));
		 }});
	routes.push_back({.method = Method::get,
			  .path = one,
			  .access = Access::user,
			  .reads = Reads::no_body,
			  .placement = Placement::leader_or_stale,
			  .documentation = {.tag = "Integrations",
					    .summary = "Get an integration by case-insensitive name",
					    .response = "#Integration"},
			  .handle = [&services](const Call &call) { return show_one(services, call); }});
	routes.push_back({.method = Method::put,
			  .path = one,
			  .access = Access::user,
			  .reads = Reads::json_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = "Integrations",
					    .summary = "Replace an integration's address, CA and token",
					    .request = "#IntegrationUpdate",
					    .response = "#Integration"},
			  .change = [&services](const Call &call, state::Session &session) {
				  return show(update(services, call, session));
			  }});
	routes.push_back({.method = Method::erase,
			  .path = one,
			  .access = Access::user,
			  .reads = Reads::no_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = "Integrations",
					    .summary = "Delete an integration, even if a policy refers to it",
					    .success = 204},
			  .change = [&services](const Call &call, state::Session &session) {
				  return remove(services, call, session);
			  }});
}

} // namespace neuwerk::api
