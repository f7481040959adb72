// Combines what the nodes know about clients.
#include "features/history/client_routes.h"

#include "api/handling/handling.h"
#include "base/spelling.h"
#include "controller/sets/named/named_sets.h"
#include "features/history/client_names.h"
#include "features/status/status.h"
#include "telemetry/history/summary.h"

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

// clang-format off
constexpr std::string_view clients_schema = NW_ENVELOPE_SCHEMA R"(
"items_complete": {"type": "boolean", "description": "false: the list has reached its limit of 1000"},
"items": {"type": "array", "items": {"title": "ListedClient", "type": "object",
"properties": {"address": {"type": "string"}, "label": {"type": "string"}, "workload": {"type": "string"},
"group": {"type": "string"}, "last_ms": {"type": "integer"}, "records": {"type": "integer"},
"node": {"type": "string", "description": "the node that saw the client last"}}}}}, "title": "ClientList"})";
constexpr std::string_view talkers_schema = NW_ENVELOPE_SCHEMA R"("items": {"type": "array", "items": {"title": "Talker", "type": "object",
"properties": {"address": {"type": "string"}, "label": {"type": "string"}, "bytes": {"type": "integer"}}}}}})";
constexpr std::string_view client_schema = R"({"title": "Client", "type": "object", "properties": {"address": {"type": "string"},
"name": {"type": "string"}, "label": {"type": "string"}, "workload": {"type": "string"}, "reverse_dns": {"type": "string"},
"group": {"type": "string"}}})";
constexpr std::string_view client_summary_schema = NW_ENVELOPE_SCHEMA R"("step_s": {"type": "integer"},
"destinations_complete": {"type": "boolean", "description": "false: only the 100 with the most bytes are listed"},
"denials_complete": {"type": "boolean", "description": "the same for denials, which include audited traffic"},
"truncated": {"type": "boolean"}, "timeline": {"type": "array", "items": {"title": "ClientStep", "type": "object", "properties": {
"time": {"type": "integer"}, "bytes": {"type": "integer"}, "allowed": {"type": "integer"}, "audited": {"type": "integer"}, "denied": {"type": "integer"}}}},
"destinations": {"type": "array", "items": {"title": "ClientDestination", "type": "object", "properties": {"name": {"type": "string"},
"name_source": {"type": "string", "description": "as hostname_source of a record; empty for an address"},
"service": {"type": "string"}, "direction": {"type": "string"}, "verdict": {"type": "string", "enum": ["allowed", "audited", "denied"]},
"count": {"type": "integer"}, "bytes_out": {"type": "integer"}, "bytes_in": {"type": "integer"}, "last_ms": {"type": "integer"}}}},
"workloads": {"type": "array", "description": "the Kubernetes pods or nodes that had the address in the period, the latest first",
"items": {"title": "ClientWorkload", "type": "object", "properties": {"name": {"type": "string"}, "first_ms": {"type": "integer"}, "last_ms": {"type": "integer"}}}},
"denials": {"type": "array", "items": {"$ref": "#/components/schemas/ClientDestination"}}}, "title": "ClientSummary"})";
constexpr std::string_view label_schema = R"({"type": "object", "properties": {"label": {"type": "string"}}, "required": ["label"]})";
// clang-format on

struct ClientQuery {
	api::Services &services;
	const ClientSources &sources;
	const api::Call &call;
	QueryReader parameters{call};
};
using ClientAnswer = Result<json::object>;

ClientAnswer list_clients(ClientQuery &query)
{
	std::map<std::string, json::object> by_address;
	auto body = query.sources.views.visit_all(
		query.services, query.call, "view=clients", [&](const json::value &item) {
			const std::int64_t records = item.at("records").as_int64(),
					   last_ms = item.at("last_ms").as_int64();
			json::object &kept = by_address[std::string(item.at("address").as_string())];
			const std::int64_t earlier = kept.empty() ? 0 : kept["records"].as_int64();
			if (kept.empty() || kept["last_ms"].as_int64() < last_ms)
				kept = item.as_object();
			kept["records"] = earlier + records;
		});
	json::array items;
	for (auto &[address, item] : by_address) {
		item["label"] = label_of(query.services.store, address);
		items.push_back(std::move(item));
	}
	std::ranges::stable_sort(items, std::greater(),
				 [](const json::value &item) { return item.at("last_ms").as_int64(); });
	items.resize(std::min(items.size(), client_limit_count));
	if (body) {
		(*body)["items_complete"] = items.size() < client_limit_count;
		(*body)["items"] = std::move(items);
	}
	return body;
}

ClientAnswer list_talkers(ClientQuery &query)
{
	(void)read_range(query.parameters);
	usage::Ranking::Counts sums;
	auto body = query.sources.views.visit_all(query.services, query.call, "view=talkers",
						  [&](const json::value &item) {
							  sums[std::string(item.at("address").as_string())] +=
								  item.at("bytes").to_number<std::uint64_t>();
						  });
	json::array items;
	for (const auto &[address, bytes] :
	     usage::Ranking::top_of(sums, query.parameters.limit(10, usage::Ranking::kept_count)))
		items.push_back({{"address", address},
				 {"label", label_of(query.services.store, address)},
				 {"bytes", bytes}});
	if (body)
		(*body)["items"] = std::move(items);
	return body;
}

ClientAnswer describe_client(ClientQuery &query)
{
	return client_named(query.services.store, query.call.parameters.at(0))
		.transform([&](const Address &client) {
			const std::string address = format_address(client);
			const auto active = query.sources.dns.active_rules();
			json::object body{
				{"address", address},
				{"name", ""},
				{"label", label_of(query.services.store, address)},
				{"workload",
				 query.sources.status.named_sets().selectors().workload_of(client)},
				{"reverse_dns", reverse_name_of(query.sources.config, client)},
				{"group",
				 active ? active->rules.group_name(active->rules.group_of(client)) : ""}};
			for (const char *key : {"reverse_dns", "workload", "label"})
				if (body[key] != "")
					body["name"] = body[key];
			return body;
		});
}

ClientAnswer summarise_client(ClientQuery &query)
{
	const auto client = NW_TRY(client_named(query.services.store, query.call.parameters.at(0)));
	(void)read_filter(query.parameters);
	if (query.parameters.refusal)
		return {};
	const std::int64_t until_s = query.parameters.number("until", unix_ms() / 1000);
	const std::int64_t since_s =
		query.parameters.number("since",
					std::max<std::int64_t>(0, until_s + 1 - history::day_ms / 1000)) /
		60 * 60;
	history::Summary summary(since_s * 1000, (until_s + 1) * 1000);
	return query.sources.views
		.visit_all(query.services, query.call,
			   text("view=summary&cursor=&client=", format_address(client), "&since=", since_s,
				"&until=", until_s),
			   [&](const json::value &item) { summary.add(item); })
		.transform([&](const json::object &coverage) {
			json::object body = summary.finish();
			body.insert(coverage.begin(), coverage.end());
			return body;
		});
}

api::Response put_label(const api::Call &call, state::Session &session)
{
	std::string label;
	api::Fields fields(call.request.body);
	fields.required("label", label);
	const auto written = fields.result()
				     .and_then([&] { return parse_address(call.parameters.at(0)); })
				     .and_then([&](const Address &client) {
					     return set_label(session, client, trimmed(label));
				     });
	return written ? api::Response{.status = 204} : api::error_response(written.error());
}

} // namespace

void add_client_routes(api::Routes &routes, api::Services &services, const ClientSources &sources)
{
	const auto add = [&](std::string_view path, ClientAnswer (*answer)(ClientQuery &),
			     api::Documentation about) {
		about.tag = "Diagnostics";
		const auto handle = [&services, sources, answer](const api::Call &call) {
			ClientQuery query{services, sources, call};
			const ClientAnswer body = answer(query);
			return query.parameters.refusal.value_or(
				body ? api::Response{.body = json::serialize(*body)}
				     : api::error_response(body.error()));
		};
		routes.push_back({api::Method::get, path, api::Access::clients, api::Reads::no_body,
				  api::Placement::here, about, handle});
	};
	add("/api/v1/clients", list_clients,
	    {.summary = "List the most recent clients in the history", .response = clients_schema});
	add("/api/v1/traffic/talkers", list_talkers,
	    {.summary = "List the clients with the most bytes",
	     .response = talkers_schema,
	     .query = {"range", "limit"}});
	add("/api/v1/clients/{address}", describe_client,
	    {.summary = "Get the name and the group of a client", .response = client_schema});
	add("/api/v1/clients/{address}/summary", summarise_client,
	    {.summary = "Get the timeline, destinations and denials of a client",
	     .response = client_summary_schema,
	     .query = {"since", "until"}});
	routes.push_back({.method = api::Method::put,
			  .path = "/api/v1/clients/{address}/label",
			  .access = api::Access::user,
			  .reads = api::Reads::json_body,
			  .placement = api::Placement::leader,
			  .documentation = {.tag = "Settings",
					    .summary = "Set the label of a client; an empty one removes it",
					    .request = label_schema,
					    .success = 204},
			  .change = put_label});
}

} // namespace neuwerk::daemon
