// Implements the `neuwerkctl feed` commands that manage the feeds of an appliance.
#include "nouns.h"

#include "base/spelling.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

namespace neuwerk::cli {

namespace {

constexpr int download_wait_limit_s = 600;

const std::string feeds_path = "/api/v1/feeds", catalogue_path = "/api/v1/feed-catalogue";

std::string feed_path_of(const Session &session, std::string_view action = {}, std::string_view key = {},
			 std::string_view value = {})
{
	return Query(text(feeds_path, '/', percent_encoded(session.words.get("NAME")), action))
		.add("limit", session.words.get("--limit"))
		.add(key, value)
		.path();
}

Result<> add_content(const Session &session, Json &body)
{
	if (!session.words.has("--file"))
		return {};
	return read_file(session.world, session.words.get("--file"))
		.transform([&](const std::string &content) {
			body.set("content_base64", crypto::to_base64(content));
		});
}

// Returns the lines of a file that are not empty.
Result<Json::Array> secret_lines(const Session &session, const std::string &option)
{
	const std::string path = session.words.get(option);
	const auto bytes = NW_TRY(read_file(session.world, path));
	const auto all = NW_TRY(decoded(bytes, path));
	Json::Array lines;
	for (std::size_t start = 0; start < all.size();) {
		const std::size_t end = std::min(all.find_first_of("\r\n", start), all.size());
		if (const std::string_view line = trimmed(std::string_view(all).substr(start, end - start));
		    !line.empty())
			lines.emplace_back(std::string(line));
		start = end + 1;
	}
	return lines;
}

// Returns the settings that the options give.
Result<Json> definition_of(const Session &session)
{
	const Words &words = session.words;
	Json body = Json::object();
	if (const std::vector<std::string> selection = words.all("--select"); !selection.empty())
		body.set("select", Json::Array(selection.begin(), selection.end()));
	for (const auto &[option, key] : {std::pair("--keep-reserved", "keep_reserved"),
					  {"--include-subdomains", "include_subdomains"},
					  {"--use-url-hosts", "use_url_hosts"}})
		if (words.has(option))
			body.set(key, true);
	for (const auto &[option, key] :
	     {std::pair("--url", "url"), {"--list-format", "format"}, {"--threat", "threat_severity"}})
		if (words.has(option))
			body.set(key, words.get(option));
	if (words.has("--interval")) {
		const auto interval_s = parse_duration_s(words.get("--interval"));
		if (!interval_s)
			return fail(ErrorKind::invalid_argument,
				    text("--interval: '", words.get("--interval"),
					 "' is not a duration such as 30m or 1d"));
		body.set("interval_secs", *interval_s);
	}
	if (words.has("--url-file")) {
		const auto lines = secret_lines(session, "--url-file");
		if (!lines || lines->size() != 1)
			return lines ? fail(ErrorKind::invalid_argument,
					    "--url-file: expected one line with the URL")
				     : std::unexpected(lines.error());
		body.set("url", lines->front());
	}
	if (words.has("--header-file")) {
		auto lines = NW_TRY(secret_lines(session, "--header-file"));
		body.set("headers", std::move(lines));
	}
	return add_content(session, body).transform([&] { return body; });
}

// Fills in the settings that no option gives.
Result<Json> with_catalogue_entry(const Session &session, Json definition)
{
	if (!session.words.has("--catalogue"))
		return definition;
	const std::string id = session.words.get("--catalogue");
	const auto answer = NW_TRY(session.client().get(catalogue_path));
	for (const Json &entry : answer.json.items()) {
		if (entry["id"].text() != id)
			continue;
		for (const char *key : {"url", "format", "interval_secs", "threat_severity"})
			if (definition[key].is_null())
				definition.set(key, entry[key]);
		session.warn(text("the list has its own licence: ", entry["licence"].text(), " (",
				  entry["licence_url"].text(), ')'));
		return definition;
	}
	return fail(ErrorKind::not_found,
		    text("the catalogue has no list '", id, "': see `neuwerkctl feed catalogue`"));
}

void print_feed(const Session &session, const Json &feed)
{
	session.print(session.is_table() ? render_feed(feed, session.style)
					 : structured(feed, session.style.format));
	for (const Json &warning : feed["enforced"]["warnings"].items())
		session.warn(warning.text());
}

// Waits for the download that a change has started. It fails unless the newest version is enforced.
Result<> report_outcome(const Session &session, Result<Answer> answer)
{
	for (int waited_s = 0; answer && answer->json["state"].text() == "downloading"; waited_s++) {
		if (waited_s == download_wait_limit_s || !session.world.pause(std::chrono::seconds(1)))
			return fail(ErrorKind::unavailable,
				    "the download continues: see `neuwerkctl feed list`");
		answer = session.client().get(feed_path_of(session));
	}
	if (!answer)
		return std::unexpected(answer.error());
	const Json &feed = answer->json;
	print_feed(session, feed);
	if (feed["state"].text() == "current")
		return {};
	return fail(feed["state"].text() == "held" ? ErrorKind::conflict : ErrorKind::invalid_argument,
		    text("feed ", feed["name"].text(), " is stored, but ", feed["problem"].text()));
}

Result<> preview_definition(const Session &session, const Json &definition)
{
	const auto answer = session.client().send_json(
		"POST", Query("/api/v1/feed-previews").add("limit", session.words.get("--limit")).path(),
		definition);
	return answer.transform([&](const Answer &preview) {
		session.print(session.is_table() ? render_feed_version(preview.json, session.style)
						 : structured(preview.json, session.style.format));
		for (const Json &warning : preview.json["warnings"].items())
			session.warn(warning.text());
	});
}

Result<> add_feed(Session &session)
{
	const auto complete = std::bind_front(with_catalogue_entry, std::cref(session));
	return definition_of(session).and_then(complete).and_then([&](const Json &definition) -> Result<> {
		if (session.words.has("--dry-run"))
			return preview_definition(session, definition);
		return report_outcome(session,
				      session.client().send_json(
					      "PUT",
					      feed_path_of(session, "", "replace",
							   session.words.has("--replace") ? "" : "false"),
					      definition));
	});
}

Result<> check_feed_edit(const Words &words)
{
	for (const std::string &setting : words.all("--without"))
		if (words.has(setting == "headers" ? "--header-file" : "--" + setting))
			return fail(ErrorKind::invalid_argument,
				    text("--without ", setting, ": another option sets it"));
	if (int{words.has("--url")} + int{words.has("--url-file")} + int{words.has("--file")} > 1)
		return fail(ErrorKind::invalid_argument, "give at most one of --url, --url-file and --file");
	return {};
}

Result<> edit_feed(Session &session)
{
	Json changes = NW_TRY(definition_of(session));
	for (const std::string &setting : session.words.all("--without")) {
		std::string key = setting == "list-format" ? "format" : setting;
		std::ranges::replace(key, '-', '_');
		changes.set(key, key == "format"                       ? Json("auto")
				 : key == "headers" || key == "select" ? Json(Json::Array())
								       : Json(false));
	}
	if (changes.members().empty())
		return fail(ErrorKind::invalid_argument, "give an option for each setting to change");
	if (session.words.has("--file"))
		changes.set("url", "");
	return report_outcome(session, session.client().send_json("PATCH", feed_path_of(session), changes));
}

Result<> check_feed_source(const Words &words)
{
	if (int{words.has("--url")} + int{words.has("--url-file")} + int{words.has("--file")} +
		    int{words.has("--catalogue")} ==
	    1)
		return {};
	return fail(ErrorKind::invalid_argument, "give one of --url, --url-file and --file, or --catalogue");
}

Result<> refresh_feed(Session &session)
{
	Json body = Json::object({{"force", session.words.has("--force")}});
	NW_TRY(add_content(session, body));
	return report_outcome(session,
			      session.client().send_json("POST", feed_path_of(session, "/refresh"), body));
}

Result<> show_feed(Session &session)
{
	return session.client().get(feed_path_of(session)).transform([&](const Answer &answer) {
		print_feed(session, answer.json);
	});
}

Result<> approve_feed(Session &session)
{
	return session.client()
		.send_json("POST", feed_path_of(session, "/approve", "id", session.words.get("--id")), {})
		.transform([&](const Answer &answer) { print_feed(session, answer.json); });
}

Result<> delete_feed(Session &session)
{
	return session.client().send_json("DELETE", feed_path_of(session), {}).transform([&](const Answer &) {
		const std::string name = session.words.get("NAME");
		session.done("deleted feed " + name, Json::object({{"name", name}, {"deleted", true}}));
	});
}

} // namespace

std::vector<Handler> feed_handlers()
{
	const auto list = [](Session &session) {
		return session.show(feeds_path,
				    [&](const Json &feeds) { return render_feeds(feeds, session.style); });
	};
	const auto catalogue = [](Session &session) {
		return session.show(catalogue_path, as_list(session.style,
							    {{"ID", "id"},
							     {"CONTENT", "description"},
							     {"LICENCE", "licence"},
							     {"TERMS", "licence_url"}},
							    "no lists"));
	};
	return {{.words = "feed add", .run = add_feed, .check = check_feed_source},
		{.words = "feed edit", .run = edit_feed, .check = check_feed_edit},
		{.words = "feed list", .run = list},
		{.words = "feed catalogue", .run = catalogue},
		{.words = "feed show", .run = show_feed},
		{.words = "feed refresh", .run = refresh_feed},
		{.words = "feed approve", .run = approve_feed},
		{.words = "feed delete", .run = delete_feed}};
}

} // namespace neuwerk::cli
