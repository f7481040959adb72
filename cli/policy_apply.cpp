// Implements `neuwerkctl policy apply`.
//
// 1. The appliance compares the document with the current policy. Step 4 reports errors in the document.
// 2. A user at a terminal sees which traffic the change allows and denies.
// 3. A drastic change needs --yes or a confirmation at the terminal. A script without --yes continues with a
//    warning. At a terminal, so does an edit of a policy that follows policy.url.
// 4. The policy is written. After a confirmation, the write requires the revision that was compared.
#include "policy_apply.h"

#include "base/error_cause.h"
#include "base/printable.h"
#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "client/client.h"
#include "client/policy_difference.h"
#include "policy_document.h"

#include <cctype>
#include <fstream>

namespace neuwerk::cli {

namespace {

constexpr std::uint64_t confirm_limit_s = 86400;
constexpr std::uint64_t hasty_confirm_s = 10; // too short to test and confirm a policy

struct Confirm {
	std::uint64_t duration_s;
	std::string words; // "5m", "300 seconds"
};

// A number alone is seconds.
Result<Confirm> parse_confirm(const std::string &words)
{
	const auto duration_s = parse_duration_s(words, 1);
	if (!duration_s || *duration_s < 1 || *duration_s > confirm_limit_s)
		return fail(
			ErrorKind::invalid_argument,
			text("--confirm: '", words, "' is not a duration from 1s to 24h, such as 90s or 5m"));
	const bool is_bare = parse_number(words, confirm_limit_s).has_value();
	if (!is_bare)
		return Confirm{*duration_s, words};
	const std::string seconds = text(*duration_s, *duration_s == 1 ? " second" : " seconds");
	if (*duration_s <= hasty_confirm_s)
		return fail(ErrorKind::invalid_argument, text("--confirm: ", words, " is ", seconds,
							      ", too short to confirm: did you mean ", words,
							      "m? Write ", words, "s if not"));
	return Confirm{*duration_s, seconds};
}

struct Look {
	std::string revision; // the current one; empty: unknown
	std::string drastic;  // see drastic_part_of()
	std::string source;   // policy.url; empty: none
};

Look look(const Session &session, const Document &document, bool is_person)
{
	const auto answer = send_document(session, document, "POST", policy_path + "/diff");
	if (!answer) {
		if (is_person && answer.error().cause == ErrorCause::invalid_from_policy)
			session.note(text("cannot preview the changes: ", answer.error().what));
		return {};
	}
	if (is_person)
		session.world.error(printable(preview_of(answer->json), Escape::controls_but_layout));
	return {answer->response.header("x-neuwerk-revision"), drastic_part_of(answer->json),
		answer->response.header("x-neuwerk-policy-source")};
}

// Without a terminal, the answer to the write carries the warning.
Result<> ask_about_source(const std::string &url, const Ask &ask)
{
	if (url.empty())
		return {};
	const auto answer = ask(text("The policy follows ", printable(url),
				     ", whose next version overwrites this edit. Continue? [y/N] "));
	if (answer && !is_yes(*answer))
		return fail(ErrorKind::invalid_argument, "not applied, nothing changed");
	return {};
}

} // namespace

bool is_yes(std::string_view answer)
{
	return lower(answer) == "y" || lower(answer) == "yes";
}

bool is_at_terminal(const Session &session)
{
	return session.is_table() && session.world.is_out_terminal && session.world.is_error_terminal;
}

Result<> confirm_edit(const Session &session, const Ask &ask)
{
	if (!is_at_terminal(session) || session.words.has("--yes"))
		return {};
	const auto status = session.client().get(policy_path + "/status");
	return status ? ask_about_source(status->json["source"]["url"].text(), ask) : Result<>();
}

Result<std::string> settle(const Session &session, const Document &document, const Ask &ask)
{
	const bool is_person = is_at_terminal(session);
	const bool is_agreed = session.words.has("--yes");
	if (is_agreed && !is_person)
		return std::string();
	const Look found = look(session, document, is_person);
	NW_TRY(ask_about_source(is_person && !is_agreed ? found.source : "", ask));
	if (found.drastic.empty() || is_agreed)
		return std::string();
	const auto answer = is_person ? ask(text(found.drastic, ". Apply it? [y/N] ")) : std::nullopt;
	if (!answer) {
		session.warn(text(found.drastic, "; use --yes to suppress this warning"));
		return std::string();
	}
	if (!is_yes(*answer))
		return fail(ErrorKind::invalid_argument,
			    text(document.name, ": not applied, nothing changed"));
	return found.revision;
}

std::optional<std::string> ask_terminal(std::string_view question)
{
	std::ofstream out("/dev/tty");
	std::ifstream in("/dev/tty");
	if (!out || !in)
		return std::nullopt;
	out << question << std::flush;
	std::string answer;
	std::getline(in, answer);
	return answer;
}

Result<> check_confirm(const Words &words)
{
	if (!words.has("--confirm"))
		return {};
	const auto parsed = parse_confirm(words.get("--confirm"));
	return parsed ? Result<>{} : std::unexpected(parsed.error());
}

Result<> apply_policy(const Session &session, const Ask &ask)
{
	const auto document = NW_TRY(read_document(session));
	const auto revision = NW_TRY(settle(session, document, ask));
	return write_policy(session, document, "PUT", Query(policy_path), revision);
}

Result<> write_policy(const Session &session, const Document &document, const char *method, Query query,
		      std::string revision)
{
	const Words &words = session.words;
	if (words.has("--if-revision"))
		revision = words.get("--if-revision");
	std::string until;
	if (words.has("--confirm")) {
		const auto confirm = NW_TRY(parse_confirm(words.get("--confirm")));
		query.add("confirm", text(confirm.duration_s));
		until = confirm.words;
	}
	query.add("message", words.get("--message"));
	query.add("wait", words.has("--wait") ? "required" : "all");
	Headers headers;
	if (!revision.empty())
		headers.emplace_back("If-Match", text('"', revision, '"'));
	const auto answer =
		NW_TRY(send_document(session, document, method, query.path(), std::move(headers)));
	print_outcome(session, outcome_of(answer.response));
	if (!until.empty() && session.is_table())
		session.print(text("run `neuwerkctl policy confirm` within ", until,
				   ", or the previous policy is restored\n"));
	return {};
}

} // namespace neuwerk::cli
