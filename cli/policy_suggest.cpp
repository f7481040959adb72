// Implements `neuwerkctl policy suggest` and `neuwerkctl policy rule list`.
#include "base/text.h"
#include "policy_document.h"

namespace neuwerk::cli {

namespace {

Result<Json> ask_about_rules(const Session &session, Query query)
{
	query.add("group", session.words.get("--group"));
	if (session.words.has("--since")) {
		const auto since_s = parse_time_s(session.words.get("--since"), session.world.now_s());
		if (!since_s || *since_s > session.world.now_s())
			return fail(ErrorKind::invalid_argument,
				    "--since: " +
					    (since_s ? "the time is in the future" : since_s.error().what));
		query.add("since", text(std::max<std::int64_t>(*since_s, 0)));
	}
	auto answer = NW_TRY(
		session.client().send({.method = "GET", .path = query.path(), .patience = policy_patience}));
	for (const Json &error : answer.json["node_errors"].items())
		session.warn(text("the traffic of node ", error["node_id"].text(),
				  " is missing: ", error["error"].text()));
	for (const Json &note : answer.json["notes"].items())
		session.warn(note.text());
	return std::move(answer.json);
}

Result<> suggest_policy(const Session &session)
{
	Query query(policy_path + "/suggestions");
	query.add("denied", session.words.has("--denied") ? "true" : "");
	query.add("wildcards", session.words.has("--wildcards") ? "true" : "");
	query.add("presets", session.words.has("--presets") ? "true" : "");
	for (const std::string &rule : session.words.all("--only"))
		query.add("only", rule);
	return ask_about_rules(session, query).transform([&](const Json &answer) {
		if (!session.words.has("--document"))
			return session.print(session.is_table() ? render_suggestions(answer)
								: structured(answer, session.style.format));
		session.print(suggested_document(answer));
		session.note(text("revision ", answer["revision"].text(), " with ",
				  answer["rules"].items().size(), " new rules"));
	});
}

Result<> list_rule_hits(const Session &session)
{
	const Words &words = session.words;
	Query query(policy_path + "/rules");
	query.add("unused", words.has("--unused") ? "true" : "")
		.add("sort", words.get("--sort"))
		.add("limit", words.get("--limit"));
	return ask_about_rules(session, query).transform([&](const Json &answer) {
		session.print(session.is_table() ? render_rule_hits(answer["items"], answer["total"].number())
						 : structured(answer, session.style.format));
	});
}

Result<> check_unused_since(const Words &words)
{
	if (words.has("--since") && !words.has("--unused"))
		return fail(ErrorKind::invalid_argument, "--since needs --unused");
	return {};
}

} // namespace

std::vector<Handler> policy_suggest_handlers()
{
	return {
		{.words = "policy rule list", .run = list_rule_hits, .check = check_unused_since},
		{.words = "policy suggest", .run = suggest_policy},
	};
}

} // namespace neuwerk::cli
