// Implements `neuwerkctl client`, which lists, summarises and labels clients.
#include "nouns.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "client/inferred_name.h"

namespace neuwerk::cli {

namespace {

std::string client_path(const Session &session)
{
	return "/api/v1/clients/" + percent_encoded(session.words.get("ADDRESS"));
}

Result<> show_with_coverage(const Session &session, const std::string &path, const Session::Render &render)
{
	return session.show(path, [&](const Json &answer) {
		for (const std::string &warning : node_warnings(answer))
			session.warn(warning);
		if (answer["truncated"].truth())
			session.warn("only a part of the records is counted: choose a shorter period");
		for (const auto &[list, rows] : {std::pair{"items", "clients that were active last"},
						 {"destinations", "top allowed destinations"},
						 {"denials", "top denied or audited destinations"}})
			if (const Json &is_complete = answer[text(list, "_complete")];
			    !is_complete.is_null() && !is_complete.truth())
				session.warn(text("only the ", answer[list].items().size(), ' ', rows,
						  " are listed: `neuwerkctl history` finds the others"));
		return render(answer);
	});
}

Json with_marked_names(const Json &destinations)
{
	Json::Array rows = destinations.items();
	for (Json &row : rows)
		row.set("name", marked_name(row["name"].text(), row["name_source"].text()));
	return rows;
}

std::string listed_workloads(const Json &workloads, const Style &style)
{
	Json::Array rows = workloads.items();
	for (Json &row : rows)
		for (const char *key : {"first_ms", "last_ms"})
			row.set(key, format_time_s(static_cast<std::int64_t>(row[key].number() / 1000)));
	return rows.empty()
		       ? ""
		       : listed(rows,
				{{"WORKLOAD", "name"}, {"FIRST SEEN", "first_ms"}, {"LAST SEEN", "last_ms"}},
				"", style) +
				 '\n';
}

Result<> show_client(Session &session)
{
	Query query(client_path(session) + "/summary");
	NW_TRY(add_period(session, query));
	const auto client = NW_TRY(session.client().get(client_path(session)));
	return show_with_coverage(session, query.path(), [&](Json summary) {
		summary.set("client", client.json);
		if (!session.is_table())
			return structured(summary, session.style.format);
		return text(described(client.json, session.style), '\n',
			    listed_workloads(summary["workloads"], session.style),
			    listed(with_marked_names(summary["destinations"]),
				   {{"DESTINATION", "name"},
				    {"SERVICE", "service"},
				    {"DIRECTION", "direction"},
				    {"COUNT", "count"},
				    {"BYTES OUT", "bytes_out"},
				    {"BYTES IN", "bytes_in"}},
				   "no connections", session.style),
			    '\n',
			    listed(with_marked_names(summary["denials"]),
				   {{"DESTINATION", "name"},
				    {"SERVICE", "service"},
				    {"VERDICT", "verdict"},
				    {"COUNT", "count"}},
				   "no denials", session.style));
	});
}

Result<> label_client(Session &session)
{
	const Json body = Json::object({{"label", session.words.get("LABEL")}});
	return session.client()
		.send_json("PUT", client_path(session) + "/label", body)
		.transform([&](const Answer &) {
			session.done(session.words.get("LABEL").empty() ? "removed the label"
									: "saved the label",
				     body);
		});
}

Result<> list_clients(Session &session)
{
	return show_with_coverage(session, "/api/v1/clients",
				  as_list(session.style,
					  {{"ADDRESS", "address"},
					   {"LABEL", "label"},
					   {"WORKLOAD", "workload"},
					   {"GROUP", "group"},
					   {"RECORDS", "records"}},
					  "no clients", "items"));
}

} // namespace

std::vector<Handler> clients_handlers()
{
	return {{.words = "client list", .run = list_clients},
		{.words = "client show", .run = show_client},
		{.words = "client label", .run = label_client}};
}

} // namespace neuwerk::cli
