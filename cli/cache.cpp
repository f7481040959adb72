// Implements `neuwerkctl cache`, which reads and writes the raw bytes of entries in a named cache.
#include "nouns.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

std::string entry_path(const Words &words)
{
	return text("/api/v1/caches/", escaped(words.get("CACHE")), '/', escaped(words.get("KEY")));
}

Result<> put_entry(Session &session)
{
	Query query(entry_path(session.words));
	if (session.words.has("--for"))
		query.add("ttl", text(parse_duration_s(session.words.get("--for")).value_or(0)));
	return read_file(session.world, session.words.get("FILE"))
		.and_then([&](const std::string &value) {
			return session.client().send(
				{"PUT", query.path(), value, "application/octet-stream"});
		})
		.map([&](const Answer &) {
			session.done("written", Json::object({{"written", true}}));
		});
}

} // namespace

std::vector<Handler> cache_handlers()
{
	const auto get = [](Session &session) {
		return session.client().get(entry_path(session.words)).map([&](const Answer &answer) {
			session.print(answer.response.body);
		});
	};
	const auto erase = [](Session &session) {
		return session.client().send({"DELETE", entry_path(session.words)}).map([&](const Answer &) {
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
