// Implements `neuwerkctl cache`, which reads and writes the raw bytes of entries in a named cache.
#include "nouns.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

std::string entry_path(const Words &words)
{
	return text("/api/v1/caches/", percent_encoded(words.get("CACHE")), '/',
		    percent_encoded(words.get("KEY")));
}

Result<> put_entry(Session &session)
{
	Query query(entry_path(session.words));
	if (session.words.has("--for"))
		query.add("ttl", text(parse_duration_s(session.words.get("--for")).value_or(0)));
	const auto value = NW_TRY(read_file(session.world, session.words.get("FILE")));
	NW_TRY(session.client().send({"PUT", query.path(), value, "application/octet-stream"}));
	session.done("written", Json::object({{"written", true}}));
	return {};
}

} // namespace

std::vector<Handler> cache_handlers()
{
	const auto get = [](Session &session) {
		return session.client().get(entry_path(session.words)).transform([&](const Answer &answer) {
			session.print(answer.response.body);
		});
	};
	const auto erase = [](Session &session) {
		return session.client()
			.send({"DELETE", entry_path(session.words)})
			.transform([&](const Answer &) {
				session.done("deleted", Json::object({{"deleted", true}}));
			});
	};
	return {
		{.words = "cache get", .run = get},
		{.words = "cache put", .run = put_entry, .check = check_for},
		{.words = "cache delete", .run = erase},
	};
}

} // namespace neuwerk::cli
