// Defines `neuwerkctl policy merge`, which combines a file with the changes that were written after its base.
#include "policy_merge.h"

#include "base/saved_text.h"
#include "base/text.h"
#include "policy_document.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

Result<Json> request_of(const Session &session)
{
	if (session.words.has("--base") == session.words.has("--revision"))
		return fail(ErrorKind::invalid_argument,
			    "name the policy that the file started from, with either --revision or --base");
	Json body = Json::object({});
	for (const auto &[option, field] :
	     {std::pair{"FILE", "mine"}, {"--base", "base"}, {"--with", "theirs"}}) {
		const Document document = NW_TRY(read_document(session, option));
		std::string converted;
		const auto utf8 = utf8_of(document.text, converted);
		if (!utf8)
			return fail(utf8.error().kind, text(document.name, ": ", utf8.error().what));
		if (!document.name.empty())
			body.set(field, std::string(*utf8));
	}
	if (session.words.has("--revision"))
		body.set("base_revision", std::uint64_t{std::stoull(session.words.get("--revision"))});
	return body;
}

Result<Json> merge_of(const Session &session, const Json &body)
{
	return session.client()
		.send({.method = "POST",
		       .path = policy_path + "/merge",
		       .body = body.compact(),
		       .content_type = "application/json",
		       .patience = policy_patience})
		.transform([](const Answer &answer) { return answer.json; });
}

// A choice can reveal further conflicts, such as in the rules of a group that it keeps.
Result<Json> with_mine_kept(const Session &session, Json body, Json merged)
{
	constexpr int round_limit_count = 4;
	Json::Array kept;
	for (int round = 0; round < round_limit_count; round++) {
		const std::size_t kept_count = kept.size();
		for (const Json &conflict : merged["conflicts"].items())
			if (!std::ranges::contains(kept, conflict["what"].compact(), &Json::compact))
				kept.push_back(conflict["what"]);
		if (kept.size() == kept_count)
			return merged;
		body.set("keep_mine", kept);
		merged = NW_TRY(merge_of(session, body));
	}
	return fail(ErrorKind::conflict, "each choice leads to new conflicts: merge the policies by hand");
}

void report(const Session &session, const Json &merged, const std::string &winner)
{
	for (const Json &conflict : merged["conflicts"].items())
		session.warn(text(conflict["what"].text(), " The result has ",
				  winner == "mine" ? "mine." : "theirs."));
	for (const Json &each : merged["reopened"].items())
		session.warn(text("the result opens what ", each["closed_by"].text(),
				  " has closed: ", each["sentence"].text()));
	if (!merged["complete"].truth())
		session.warn("the result may open what one side has closed, because the comparison is not "
			     "complete");
	if (!merged["merged_lines"].is_null())
		session.warn("the result has no comments, because the lines of both sides do not combine");
	if (!merged["revision"].is_null())
		session.note(text("apply it with --if-revision ", merged["revision"].number()));
}

} // namespace

Result<> merge_policy(const Session &session)
{
	const Json body = NW_TRY(request_of(session));
	const std::string winner = session.words.get("--keep");
	Json merged = NW_TRY(merge_of(session, body));
	if (winner == "mine")
		merged = NW_TRY(with_mine_kept(session, body, merged));
	session.print(session.is_table() ? suggested_document(merged)
					 : structured(merged, session.style.format));
	if (session.is_table())
		report(session, merged, winner);
	if (winner.empty() && !merged["conflicts"].items().empty())
		return fail(ErrorKind::conflict,
			    "the policies have conflicts: edit the result, or choose a side with --keep");
	if (!merged["reopened"].items().empty())
		return fail(
			ErrorKind::conflict,
			"the result opens traffic that one side has closed: check it before you apply it");
	return {};
}

} // namespace neuwerk::cli
