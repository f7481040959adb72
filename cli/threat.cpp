// Implements `neuwerkctl threat`, which lists and silences threat findings.
#include "nouns.h"

#include "base/address.h"
#include "base/text.h"

namespace neuwerk::cli {

namespace {

const std::string silences_path = "/api/v1/threats/silences";

Result<> list_threats(Session &session)
{
	Query query("/api/v1/threats/findings");
	for (const auto &[option, key] : {std::pair("--severity", "severity"),
					  {"--feed", "feed"},
					  {"--group", "source_group"},
					  {"--limit", "limit"}})
		for (const std::string &value : session.words.all(option))
			query.add(key, value);
	query.add("alertable_only", session.words.has("--alertable") ? "true" : "");
	return session.client().get(query.path()).transform([&](const Answer &answer) {
		session.print(render_threats(answer.json, session.style));
		session.warn_of(answer.response);
		for (const std::string &warning : node_warnings(answer.json))
			session.warn(warning);
	});
}

Result<> add_silence(Session &session)
{
	const std::string indicator = session.words.get("INDICATOR");
	const bool is_regex = session.words.has("--regex");
	return session.send(
		"POST", silences_path,
		Json::object({{"kind", is_regex ? "hostname_regex" : "exact"},
			      {"indicator_type", !is_regex && parse_address(indicator) ? "ip" : "hostname"},
			      {"value", indicator},
			      {"reason", session.words.get("--reason")}}),
		as_object(session.style));
}

Result<> list_silences(Session &session)
{
	return session.show(
		silences_path,
		as_list(session.style,
			{{"ID", "id"}, {"KIND", "kind"}, {"VALUE", "value"}, {"REASON", "reason"}},
			"no silences", "items"));
}

Result<> delete_silence(Session &session)
{
	const std::string id = session.words.get("ID");
	return session.client()
		.send_json("DELETE", silences_path + '/' + percent_encoded(id), {})
		.transform([&](const Answer &) {
			session.done("deleted silence " + id, Json::object({{"id", id}, {"deleted", true}}));
		});
}

} // namespace

std::vector<Handler> threat_handlers()
{
	return {{.words = "threat list", .run = list_threats},
		{.words = "threat silence", .run = add_silence},
		{.words = "threat silences", .run = list_silences},
		{.words = "threat unsilence", .run = delete_silence}};
}

} // namespace neuwerk::cli
