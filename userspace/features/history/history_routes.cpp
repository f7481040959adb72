// Merges the records of all nodes into one page of JSON or CSV.
#include "features/history/history_routes.h"

#include "base/address.h"
#include "base/printable.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "features/history/client_names.h"

namespace neuwerk::daemon {

namespace {

// clang-format off
constexpr std::string_view history_page_schema = NW_ENVELOPE_SCHEMA R"("next": {"type": ["string", "null"]},
"items": {"type": "array", "items": {"title": "HistoryRecord", "type": "object", "properties": {"time": {"type": "string", "format": "date-time"},
"time_ms": {"type": "integer"}, "id": {"type": "integer"}, "node": {"type": "string"}, "client": {"type": "string"},
"workload": {"type": "string"}, "kind": {"type": "string", "enum": ["connection", "dns", "request"]},
"verdict": {"type": "string", "enum": ["allowed", "audited", "denied"]}, "direction": {"type": "string"},
"label": {"type": "string", "description": "the label that the client has now"}, "hostname": {"type": "string"},
"hostname_source": {"type": "string", "enum": ["", "observed", "client_lookup", "resolver_lookup", "unknown"],
"description": "observed: the traffic had the name; any other name is inferred from DNS"},
"address": {"type": "string"}, "protocol": {"type": "string"}, "port": {"type": "integer"},
"group": {"type": "string"}, "rule": {"type": "string"}, "detail": {"type": "string"}, "count": {"type": "integer"},
"bytes_out": {"type": "integer"}, "bytes_in": {"type": "integer"}, "aggregated": {"type": "boolean"}}}}}, "title": "HistoryPage"})";
// clang-format on

api::Response csv_response(const boost::json::object &page)
{
	api::Response response{.body = history::to_csv(page.at("items").as_array()),
			       .content_type = "text/csv; charset=utf-8"};
	if (const auto *next = page.at("next").if_string())
		response.headers.emplace_back("X-Neuwerk-Next", *next);
	for (const boost::json::value &fault : page.at("node_errors").as_array())
		response.headers.emplace_back(
			"X-Neuwerk-Warning",
			printable_ascii(text("node ", fault.at("node_id").as_string().c_str(),
					     fault.as_object().contains("removed_at") ? " was removed: "
										      : " did not answer: ",
					     fault.at("error").as_string().c_str())));
	return response;
}

// The addresses travel to the other nodes in a URL.
constexpr std::size_t searched_label_limit_count = 100;

std::string listed(const std::vector<Address> &clients)
{
	std::string list;
	for (const Address &client : clients)
		list += text(list.empty() ? "" : ",", format_address(client));
	return list;
}

// Data planes have no labels. Returns parameters that replace the labels of a search by addresses.
std::string resolve_labels(const state::Store &store, QueryReader &query)
{
	const std::string client = query.text("client"), word = query.text("search");
	std::string parameters = "&named_clients=&clients_with_word=";
	if (const auto found = word.empty() ? std::vector<Address>() : clients_with_word(store, word);
	    found.size() <= searched_label_limit_count)
		parameters += listed(found);
	if (client.empty() || parse_address_and_length(trimmed(client)))
		return parameters;
	const std::vector<Address> named = clients_labelled(store, client);
	if (named.empty() || named.size() > searched_label_limit_count)
		query.refuse("client", text("an address, a network, or a label that 1 to ",
					    searched_label_limit_count, " clients have"));
	return parameters + (named.size() == 1 ? "&client=" : "&client=&named_clients=") + listed(named);
}

// Each node keeps its own history, so that of a removed node is gone.
void add_removed_nodes(const api::Services &services, std::int64_t since_ms, boost::json::object &coverage)
{
	boost::json::array &errors = coverage["node_errors"].as_array();
	for (const auto &[name, removed_ms] : services.removed_nodes()) {
		if (removed_ms < since_ms || errors.size() >= api::node_error_limit_count)
			continue;
		errors.push_back(
			{{"node_id", name},
			 {"error", text("its records until ", format_time(removed_ms), " are missing")},
			 {"removed_at", format_time(removed_ms)}});
		coverage["partial"] = true;
	}
}

api::Response search_history(api::Services &services, HistoryViews &views, std::int64_t max_age_ms,
			     const api::Call &call)
{
	QueryReader asked(call);
	const std::string parameters = "view=records" + resolve_labels(services.store, asked);
	const api::Request request{.query = call.request.query + '&' + parameters};
	const api::Call resolved{request};
	QueryReader query(resolved);
	query.refusal = asked.refusal;
	const history::Filter filter = read_filter(query);
	history::Page page(read_page_size(query));
	const bool is_csv = query.flag("csv");
	if (query.refusal)
		return *query.refusal;
	const auto take = [&](boost::json::value item) {
		if (boost::json::object &record = item.as_object(); !record.contains("stopped"))
			record["label"] =
				label_of(services.store, std::string(record.at("client").as_string()));
		page.add(item);
	};
	auto coverage = views.visit_all(services, call, parameters, take);
	if (!coverage)
		return api::error_response(coverage.error());
	if (!api::wants_only_this_node(call))
		add_removed_nodes(services, std::max(filter.since_ms, services.now_ms() - max_age_ms),
				  *coverage);
	const boost::json::object body = page.finish(*coverage);
	return is_csv ? csv_response(body) : api::Response{.body = boost::json::serialize(body)};
}

} // namespace

void add_history_routes(api::Routes &routes, api::Services &services, HistoryViews &views,
			std::int64_t max_age_ms)
{
	routes.push_back(
		{.method = api::Method::get,
		 .path = "/api/v1/history",
		 .access = api::Access::clients,
		 .reads = api::Reads::no_body,
		 .documentation = {.tag = "Diagnostics",
				   .summary = "Search the connections, DNS queries and requests of all "
					      "nodes, newest first",
				   .response = history_page_schema,
				   .query = {"since", "until", "client", "name", "address", "port", "group",
					     "rule", "verdict", "kind", "search", "limit", "cursor", "csv",
					     "consistency"}},
		 .handle = std::bind_front(search_history, std::ref(services), std::ref(views), max_age_ms)});
	routes.push_back({.method = api::Method::get,
			  .path = own_history_path,
			  .access = api::Access::clients,
			  .reads = api::Reads::no_body,
			  .documentation = {.tag = "Diagnostics",
					    .summary = "Internal: query the history of this member",
					    .response = NW_ENVELOPE_SCHEMA
					    R"("items": {"type": "array", "items": {"type": "object"}}}})"},
			  .handle = [&views](const api::Call &call) {
				  return api::own_report(views.own_json(call));
			  }});
}

} // namespace neuwerk::daemon
