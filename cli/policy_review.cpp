// neuwerkctl policy: read, compare and test what stands and what might.
#include "author_names.h"
#include "nouns.h"
#include "client/policy_difference.h"
#include "policy_document.h"
#include "policy_merge.h"
#include "saved_revision.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

Result<> get(const Session &session)
{
	const std::string revision = session.words.get("--revision");
	Query query(revision.empty() ? policy_path : text(policy_path, "/history/", revision));
	const bool wants_source = session.is_table() || session.style.format == Format::yaml;
	const Format format = session.is_table() ? Format::json : session.style.format;
	query.add("format", wants_source ? "source" : "");
	return session.client().get(query.path()).transform([&](const Answer &answer) {
		const Json &document = answer.json["document"];
		if (answer.json.is_null())
			session.print(answer.response.body);
		else if (document.is_null())
			session.print(structured(answer.json, format));
		else
			session.print(
				structured(wants_source ? document : saved_revision_of(answer.json), format));
	});
}

Result<> upgrade(const Session &session)
{
	const std::string file = session.words.get("FILE");
	const auto read = read_file(session.world, file);
	if (!read)
		return std::unexpected(read.error());
	const auto upgraded = upgrade_policy(*read);
	if (!upgraded)
		return fail(upgraded.error().kind, text(file, ": ", upgraded.error().what));
	for (const std::string &warning : upgraded->warnings)
		session.warn(warning);
	if (file == "-")
		session.print(upgraded->document);
	else
		session.done(upgraded->difference +
				     text(file, ": patterns converted: ", upgraded->rule_count),
			     Json::object({{"difference", upgraded->difference}}));
	if (file == "-" || upgraded->rule_count == 0 || session.words.has("--dry-run"))
		return {};
	return replace_file(*session.world.files, file, upgraded->document).transform([&] {
		session.note("the file is rewritten. A hosts rule decides at its position, and only for its "
			     "own ports: review `neuwerkctl policy diff`");
	});
}

// The appliance works only during a request, so ending this process cancels the replay.
Result<Json> replay(const Session &session, const Document &document, const Query &first)
{
	auto answer = send_document(session, document, "POST", first.path());
	while (answer && !answer->json["next"].is_null()) {
		Query next(policy_path + "/replay");
		next.add("resume", answer->json["next"].text());
		answer = send_document(session, {}, "POST", next.path());
	}
	return answer.transform([](const Answer &last) { return last.json; });
}

Result<> diff(const Session &session)
{
	Query replay_query(policy_path + "/replay");
	replay_query.add("revision", session.words.get("--revision"));
	if (auto added = add_period(session, replay_query); !added)
		return added;
	Query query(policy_path + "/diff");
	query.add("revision", session.words.get("--revision"));
	const auto document = read_document(session);
	if (!document)
		return std::unexpected(document.error());
	const auto answer = send_document(session, *document, "POST", query.path());
	if (!answer)
		return std::unexpected(answer.error());
	Json report = answer->json;
	if (session.is_table())
		session.print(render_difference(report, session.style));
	// An appliance that sends no sentences has no replay either.
	if (!session.words.has("--no-replay") && !report["access"].is_null() &&
	    !report["equivalent"].truth()) {
		if (const auto replayed = replay(session, *document, replay_query))
			report.set("replay", *replayed);
		else
			session.warn("the history was not replayed: " + replayed.error().what);
	}
	session.print(session.is_table() ? replay_lines(report["replay"])
					 : render_difference(report, session.style));
	if (session.words.has("--exit-code") && is_different(answer->json))
		return fail(ErrorKind::conflict, text(document->name, ": different"));
	return {};
}

Result<> test(const Session &session)
{
	const auto document = read_document(session);
	if (!document)
		return std::unexpected(document.error());
	const auto answer = send_document(session, *document, "POST", policy_path + "/test");
	if (!answer)
		return std::unexpected(answer.error());
	const Json::Array &tests = answer->json["tests"].items();
	if (!session.is_table())
		session.print(structured(answer->json, session.style.format));
	std::size_t failed_count = 0;
	for (const Json &each : tests) {
		const bool passed = each["passed"].truth();
		failed_count += passed ? 0 : 1;
		if (session.is_table())
			session.print(
				text(passed ? green("ok    ", session.style) : red("FAILS ", session.style),
				     each["name"].text(), ": ", each["detail"].text(), '\n'));
	}
	if (failed_count > 0)
		return fail(ErrorKind::invalid_argument,
			    text(failed_count, " of ", tests.size(), " tests of the policy failed"));
	if (tests.empty() && session.is_table())
		session.print("the policy has no tests\n");
	session.note(text(tests.size(), " tests passed"));
	return {};
}

std::string render_policy_status(const Json &status, const Style &style)
{
	if (style.format != Format::table)
		return structured(status, style.format);
	if (const std::string error = status["error"].text(); !error.empty())
		return error + '\n';
	std::string out = text("revision   ", status["revision"].number(), '\n');
	if (status["generation"].number() == 0)
		out += "enforced   nothing: everything is dropped\n";
	else
		out += text("enforced   revision ", status["enforced_revision"].number(), " as generation ",
			    status["generation"].number(), " since ", status["enforced_since"].text(), '\n');
	if (const Json &pending = status["pending"]; !pending.is_null())
		out += text("pending    revision ", pending["revision"].number(), " since ",
			    pending["since"].text(), ", ", pending["attempts"].number(),
			    " attempts: ", pending["last_error"].text(), '\n');
	if (const Json &confirm = status["confirm"]; !confirm.is_null())
		out += text("unconfirmed revision ", confirm["revision"].number(), ": revision ",
			    confirm["previous_revision"].number(), " is restored at ",
			    confirm["deadline"].text(), " unless you run `neuwerkctl policy confirm`\n");
	if (const Json &source = status["source"]; !source.is_null()) {
		out += text("source     ", source["url"].text(),
			    source["edited"].truth() ? ": its next version overwrites the current revision"
						     : "",
			    '\n');
		if (!source["error"].is_null())
			out += text("not applied: ", source["error"].text(), '\n');
	}
	return out;
}

} // namespace

std::vector<Handler> policy_review_handlers()
{
	return {
		{.words = "policy get", .run = get},
		{.words = "policy diff", .run = diff},
		{.words = "policy merge", .run = merge_policy},
		{.words = "policy test", .run = test},
		{.words = "policy upgrade", .run = upgrade, .offline = true},
		{.words = "policy schema",
		 .run =
			 [](Session &session) {
				 const Format format =
					 session.is_table() ? Format::json : session.style.format;
				 return session.show("/api/v1/openapi.json", [&](const Json &openapi) {
					 return structured(policy_schema(openapi), format);
				 });
			 }},
		{.words = "policy history",
		 .run =
			 [](Session &session) {
				 const auto render = as_list(session.style,
							     {{"REVISION", "revision"},
							      {"TIME", "time"},
							      {"AUTHOR", "author"},
							      {"SOURCE", "source"},
							      {"MESSAGE", "message"}},
							     "no policy was ever applied");
				 return session.show(policy_path + "/history", [&](const Json &history) {
					 return render(session.is_table()
							       ? with_author_names(session, history)
							       : history);
				 });
			 }},
		{.words = "policy status",
		 .run =
			 [](Session &session) {
				 return session.show_watched(
					 policy_path + "/status", [&](const Json &status) {
						 return render_policy_status(status, session.style);
					 });
			 }},
	};
}

} // namespace neuwerk::cli
