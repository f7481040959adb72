// Manages the secrets that a configuration refers to as <secrets.NAME>, and those that the policy injects.
// They are sealed, and no route returns their values.
#include "api/all_routes.h"
#include "api/handling/handling.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "policy/injection.h"
#include "store/records/records.h"
#include "store/records/secret_record.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace {

constexpr std::size_t secret_limit_count = 256, secret_limit_bytes = 4096;
constexpr std::string_view secret_path = "/api/v1/secrets/{name}";
constexpr std::string_view secret_schema =
	R"({"type": "object", "properties": {"value": {"type": "string"},
"hosts": {"type": "array", "items": {"type": "string"}, "description": "the only hosts to which an injection rule can send the value"}}, "required": ["value"]})";
constexpr std::string_view secrets_schema = R"({"type": "array", "items": {"type": "object", "properties": {
"name": {"type": "string"}, "updated_at": {"type": "string", "format": "date-time"},
"hosts": {"type": "array", "items": {"type": "string"}, "description": "empty: the secret cannot be injected"}}}})";

std::vector<std::string> hosts_of_secret(const Services &services, const state::Record &record)
{
	const std::string content = crypto::unseal(services.sealing, record.value).value_or("");
	return records::injected_secret_in(content).value_or(records::InjectedSecret()).hosts;
}

// No error quotes the value.
Result<std::string> injected_content(records::InjectedSecret secret)
{
	if (secret.hosts.size() > policy::injection_host_limit_count)
		return fail(ErrorKind::invalid_argument,
			    text("hosts: a secret has at most ", policy::injection_host_limit_count));
	for (std::string &host : secret.hosts) {
		auto entry = policy::parse_secret_host(host);
		if (!entry)
			return fail(ErrorKind::invalid_argument, "hosts: " + entry.error().what);
		host = std::move(*entry);
	}
	if (!policy::fits_header(secret.value))
		return fail(
			ErrorKind::invalid_argument,
			"value: a header cannot carry a line break, another control character, or a blank "
			"at either end");
	return records::content_of(secret);
}

// A new value never inherits the hosts. Otherwise an administrator could add a host, and wait for a rotation.
Result<std::string> secret_content(const Services &services, const Call &call, const state::Record *current)
{
	const std::string &name = call.parameters[0];
	std::string value;
	std::optional<std::vector<std::string>> hosts;
	Fields fields(call.request.body);
	fields.required("value", value);
	fields.optional("hosts", hosts);
	NW_TRY(fields.result());
	if (is_blank(value) || value.size() > secret_limit_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("secret ", name, ": it has 1 to ", secret_limit_bytes, " bytes"));
	if (hosts && !hosts->empty())
		return injected_content({std::move(value), std::move(*hosts)});
	if (records::is_injected_secret(value))
		return fail(ErrorKind::invalid_argument, "value: it starts with a reserved mark");
	if (!hosts && current && !hosts_of_secret(services, *current).empty())
		return fail(
			ErrorKind::conflict,
			text("secret ", name, " is stored with hosts: give them again, or delete it first"));
	return value;
}

Response list_secrets(Services &services)
{
	const auto stored = services.store.list(records::key::secrets);
	if (!stored)
		return error_response(stored.error());
	boost::json::array list;
	for (const state::Record &record : *stored)
		list.push_back(
			{{"name", record.key.substr(records::key::secrets.size())},
			 {"updated_at", format_time(records::written_ms(record.value, record.changed_ms))},
			 {"hosts", boost::json::value_from(hosts_of_secret(services, record))}});
	return {.body = boost::json::serialize(list)};
}

Result<state::Operation> secret_change(Services &services, const Call &call, const state::Session &session)
{
	const std::string &name = call.parameters[0], key = text(records::key::secrets, name);
	if (!is_plain_name(name))
		return fail(ErrorKind::invalid_argument, text("the name of a secret has ", plain_name_rule));
	const auto stored = NW_TRY(session.list(records::key::secrets));
	const auto current = std::ranges::find(stored, key, &state::Record::key);
	const bool is_there = current != stored.end();
	if (call.request.method == Method::erase)
		return is_there ? Result<state::Operation>(state::erase(key))
				: fail(ErrorKind::not_found, text("there is no secret ", name));
	const auto content = NW_TRY(secret_content(services, call, is_there ? &*current : nullptr));
	if (!is_there && stored.size() >= secret_limit_count)
		return fail(ErrorKind::conflict,
			    text("there are ", secret_limit_count, " secrets: delete one first"));
	return state::put(key, crypto::seal(services.sealing, content));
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
			   .summary = "Set a secret; with hosts, the policy can inject it",
			   .request = secret_schema,
			   .success = 204}});
	routes.back().change = change;
	routes.back().await_effect = services.await_secrets;
	routes.push_back({Method::erase,
			  secret_path,
			  Access::admin,
			  Reads::no_body,
			  Placement::leader,
			  {.tag = "Fabric", .summary = "Delete a secret", .success = 204}});
	routes.back().change = change;
	routes.back().await_effect = services.await_secrets;
}

} // namespace neuwerk::api
