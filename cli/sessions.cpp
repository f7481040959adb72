// Implements `neuwerkctl auth session`, which lists and ends console sessions.
#include "nouns.h"

namespace neuwerk::cli {

namespace {

Result<> list_sessions(Session &session)
{
	return session.show("/api/v1/auth/sessions", [&](const Json &answer) {
		Json::Array rows = answer.items();
		for (Json &row : rows)
			if (session.is_table())
				row.set("started",
					format_time(static_cast<std::int64_t>(row["started"].number())));
		return listed(rows,
			      {{"ID", "id"},
			       {"NAME", "name"},
			       {"ROLE", "role"},
			       {"METHOD", "method"},
			       {"FROM", "peer"},
			       {"STARTED", "started"},
			       {"SUBJECT", "sub"}},
			      "no sessions", session.style);
	});
}

Result<> end_session(Session &session)
{
	const std::string id = session.words.get("ID");
	return session.client()
		.send_json("DELETE", "/api/v1/auth/sessions/" + percent_encoded(id), {})
		.transform([&](const Answer &answer) {
			session.done("ended session " + id, Json::object({{"id", id}, {"ended", true}}));
			session.warn_of(answer.response);
		});
}

} // namespace

std::vector<Handler> sessions_handlers()
{
	return {{.words = "auth session list", .run = list_sessions},
		{.words = "auth session end", .run = end_session},
		{.words = "auth session end-all", .run = [](Session &session) {
			 return emit_event(session, "user.disabled", session.words.get("SUBJECT"), "");
		 }}};
}

} // namespace neuwerk::cli
