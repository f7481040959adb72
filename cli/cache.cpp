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

std::vector<Command> cache_commands()
{
	const Option cache{.name = "CACHE", .help = "Cache name from config.yaml", .required = true};
	const Option key{.name = "KEY", .help = "Key of the entry", .required = true};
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
		{.words = "cache get",
		 .help = "Print the value of a cache entry",
		 .options = {cache, key},
		 .run = get},
		{.words = "cache put",
		 .help = "Write a cache entry",
		 .options = {cache,
			     key,
			     {.name = "FILE", .help = "Value file", .required = true, .is_file = true},
			     {.name = "--for",
			      .value = "DURATION",
			      .help = "Lifetime of the entry (default 1h, at most 24h)"}},
		 .run = put_entry,
		 .check = check_for},
		{.words = "cache delete", .help = "Delete an entry", .options = {cache, key}, .run = erase},
	};
}

} // namespace neuwerk::cli
