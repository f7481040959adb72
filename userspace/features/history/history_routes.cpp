// Merges the records of all nodes into one page of JSON or CSV.
#include "features/history/history_routes.h"

#include "base/printable.h"
#include "base/text.h"

namespace neuwerk::daemon {

namespace {

// clang-format off
constexpr std::string_view history_page_schema = NW_ENVELOPE_SCHEMA R"("next": {"type": ["string", "null"]},
"items": {"type": "array", "items": {"title": "HistoryRecord", "type": "object", "properties": {"time": {"type": "string", "format": "date-time"},
"time_ms": {"type": "integer"}, "id": {"type": "integer"}, "node": {"type": "string"}, "client": {"type": "string"},
"workload": {"type": "string"}, "kind": {"type": "string", "enum": ["connection", "dns", "request"]},
"verdict": {"type": "string", "enum": ["allowed", "audited", "denied"]}, "direction": {"type": "string"},
"hostname": {"type": "string"}, "address": {"type": "string"}, "protocol": {"type": "string"}, "port": {"type": "integer"},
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
					     " did not answer: ", fault.at("error").as_string().c_str())));
	return response;
}

api::Response search_history(api::Services &services, HistoryViews &views, const api::Call &call)
{
	QueryReader query(call);
	(void)read_filter(query);
	history::Page page(read_page_size(query));
	const bool is_csv = query.flag("csv");
	if (query.refusal)
		return *query.refusal;
	const auto coverage =
		views.visit_all(services, call, "view=records", std::bind_front(&history::Page::add, &page));
	if (!coverage)
		return api::error_response(coverage.error());
	const boost::json::object body = page.finish(*coverage);
	return is_csv ? csv_response(body) : api::Response{.body = boost::json::serialize(body)};
}

} // namespace

void add_history_routes(api::Routes &routes, api::Services &services, HistoryViews &views)
{
	routes.push_back(
		{.method = api::Method::get,
		 .path = "/api/v1/history",
		 .access = api::Access::user,
		 .reads = api::Reads::no_body,
		 .documentation = {.tag = "Diagnostics",
				   .summary = "Search the connections, DNS queries and requests of all "
					      "nodes, newest first",
				   .response = history_page_schema,
				   .query = {"since", "until", "client", "name", "address", "port", "group",
					     "rule", "verdict", "kind", "search", "limit", "cursor", "csv"}},
		 .handle = std::bind_front(search_history, std::ref(services), std::ref(views))});
	routes.push_back({.method = api::Method::get,
			  .path = own_history_path,
			  .access = api::Access::user,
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
