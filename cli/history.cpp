// Implements `neuwerkctl history` and `neuwerkctl changes`, which read their results in pages.
#include "nouns.h"
#include "period.h"
#include "base/address.h"
#include "base/text.h"
#include "client/inferred_name.h"

#include <set>

namespace neuwerk::cli {

namespace {

constexpr std::uint64_t searched_default_count = 100;

// `take` returns the number of records in a page.
Result<> for_each_page(const Session &session, Query query,
		       const std::function<std::uint64_t(const Answer &)> &take)
{
	NW_TRY(add_period(session, query));
	// Each of these options is the parameter of the same name.
	for (const char *filter :
	     {"client", "name", "address", "port", "group", "rule", "verdict", "kind", "search"})
		query.add(filter, session.words.get(text("--", filter)));
	query.add("consistency", session.words.has("--local") ? "local" : "");
	std::uint64_t left =
		parse_number(session.words.get("--limit"), UINT64_MAX).value_or(searched_default_count);
	std::set<std::string> warnings;
	std::string cursor;
	for (bool is_first = true; left > 0 && (is_first || !cursor.empty()); is_first = false) {
		const auto page = NW_TRY(session.client().get(
			Query(query).add("limit", text(left)).add("cursor", cursor).path()));
		left -= std::min(left, take(page));
		cursor = page.json["next"].text() + page.response.header("x-neuwerk-next");
		for (const auto &list : {page.response.all("x-neuwerk-warning"), node_warnings(page.json)})
			for (const std::string &warning : list)
				if (warnings.insert(warning).second)
					session.warn(warning);
	}
	if (!cursor.empty())
		session.warn("older records are not shown: raise --limit");
	return {};
}

Result<Json::Array> all_records(const Session &session, const char *path)
{
	Json::Array records;
	const auto take = [&](const Answer &page) {
		std::ranges::copy(page.json["items"].items(), std::back_inserter(records));
		return page.json["items"].items().size();
	};
	return for_each_page(session, Query(path), take).transform([&] { return std::move(records); });
}

Result<> export_history(const Session &session)
{
	bool has_header = false;
	return for_each_page(session, Query("/api/v1/history").add("csv", "true"), [&](const Answer &page) {
		const std::string_view all = page.response.body, rows = all.substr(all.find('\n') + 1);
		session.print(std::exchange(has_header, true) ? rows : all);
		return static_cast<std::uint64_t>(std::ranges::count(rows, '\n'));
	});
}

std::string history_table(const Json::Array &records)
{
	Table table(
		{"TIME", "CLIENT", "VERDICT", "DESTINATION", "SERVICE", "RULE", "COUNT", "BYTES", "DETAIL"});
	for (const Json &record : records) {
		const auto field = [&](const char *key) { return record[key].text(); };
		const std::string remote = text(
			field("direction") == "inbound" ? "from " : "",
			field("hostname").empty() ? field("address")
						  : marked_name(field("hostname"), field("hostname_source")));
		const std::string service =
			field("protocol") + (field("port") == "0" ? "" : '/' + field("port"));
		table.add({format_time(static_cast<std::int64_t>(record["time_ms"].number() / 1000)),
			   field("client") + (field("label").empty() ? "" : text(" (", field("label"), ')')),
			   field("verdict"), record["aggregated"].truth() ? "(many)" : remote,
			   service.empty() ? field("kind") : service,
			   field("group") + (field("rule").empty() ? "" : '/' + field("rule")),
			   field("count"), text(record["bytes_out"].number() + record["bytes_in"].number()),
			   field("detail")});
	}
	return records.empty() ? "no records\n" : table.text();
}

Result<> show_history(Session &session)
{
	if (session.words.has("--csv"))
		return export_history(session);
	return all_records(session, "/api/v1/history").transform([&](const Json::Array &records) {
		session.print(session.is_table() ? history_table(records)
						 : structured_list(records, session.style.format));
	});
}

Result<> show_changes(Session &session)
{
	return all_records(session, "/api/v1/changes").transform([&](const Json::Array &records) {
		session.print(listed(records,
				     {{"TIME", "time"},
				      {"KIND", "kind"},
				      {"AUTHOR", "author"},
				      {"FROM", "peer"},
				      {"REQUEST", "request"},
				      {"DETAIL", "detail"},
				      {"DESCRIPTION", "description"}},
				     "no changes", session.style));
	});
}

} // namespace

Result<> add_period(const Session &session, Query &query)
{
	for (const std::string option : {"--since", "--until"}) {
		if (!session.words.has(option))
			continue;
		const auto time_s =
			NW_TRY(parse_bound_s(option, session.words.get(option), session.world.now_s()));
		query.add(option.substr(2), text(std::max<std::int64_t>(time_s, 0)));
	}
	return {};
}

std::vector<std::string> node_warnings(const Json &answer)
{
	std::vector<std::string> warnings;
	for (const Json &fault : answer["node_errors"].items())
		warnings.push_back(
			text("node ", fault[fault["name"].is_null() ? "node_id" : "name"].text(),
			     fault["removed_at"].is_null() ? " did not answer: " : " was removed: ",
			     fault["error"].text()));
	return warnings;
}

std::vector<Handler> history_handlers()
{
	return {{.words = "history", .run = show_history}, {.words = "changes", .run = show_changes}};
}

} // namespace neuwerk::cli
