// neuwerkctl policy: check a document, put it in force, go back.
#include "nouns.h"
#include "policy_apply.h"
#include "policy_document.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

// "p.yaml: apply would refuse it: …" as an error: the line that a script shows.
Result<> refuse(const Session &session, const std::string &name, const Json::Array &reasons)
{
	if (reasons.size() == 1)
		return fail(ErrorKind::invalid_argument,
			    text(name, ": apply would refuse it: ", reasons[0].text()));
	if (session.is_table())
		for (const Json &reason : reasons)
			session.print(text("apply would refuse it: ", reason.text(), '\n'));
	return fail(ErrorKind::invalid_argument, text(name, ": apply would refuse it for ", reasons.size(),
						      " reasons, first: ", reasons[0].text()));
}

Result<> validate(const Session &session)
{
	const auto document = read_document(session);
	if (!document)
		return tl::unexpected(document.error());
	const auto answer = send_document(session, *document, "POST", policy_path + "/validate");
	if (!answer)
		return tl::unexpected(answer.error());
	const Json::Array &reasons = answer->json["not_enforceable"].items();
	if (!session.is_table())
		session.print(structured(answer->json, session.style.format));
	else if (reasons.empty())
		session.print(text(session.words.get("FILE"), ": valid\n"));
	if (session.is_table())
		session.print(warnings_text(answer->json["warnings"]));
	return reasons.empty() ? Result<>{} : refuse(session, document->name, reasons);
}

Result<> roll_back(const Session &session)
{
	Json body = Json::object({{"revision", std::uint64_t{std::stoull(session.words.get("REVISION"))}}});
	if (session.words.has("--message"))
		body.set("message", session.words.get("--message"));
	const auto answer = session.client().send({.method = "POST",
						   .path = policy_path + "/rollback",
						   .body = body.compact(),
						   .content_type = "application/json",
						   .patience = policy_patience});
	if (!answer)
		return tl::unexpected(answer.error());
	print_outcome(session, outcome_of(answer->response));
	return {};
}

Result<> confirm(const Session &session)
{
	const auto answer = session.client().send_json("POST", policy_path + "/confirm", {});
	if (!answer)
		return tl::unexpected(answer.error());
	const Json::Array &unreached = answer->json["unreached"].items();
	session.done("confirmed: the policy stays active",
		     Json::object({{"confirmed", true}, {"unreached", unreached}}));
	for (const Json &node : unreached)
		session.warn("not reached: " + node.text());
	if (!unreached.empty())
		session.warn("these nodes roll back at the deadline, and take this policy permanently when "
			     "they reconnect: if it has cut them off, roll it back now");
	return {};
}

const Option message_option{.name = "--message", .value = "TEXT", .help = "Comment for the policy history"};

constexpr std::uint64_t any_revision = ~std::uint64_t{0};

std::vector<Option> write_options(std::initializer_list<Option> more)
{
	std::vector<Option> options = {
		{.name = "--confirm",
		 .value = "DURATION",
		 .help = "Roll back unless `policy confirm` runs within this time, such as 5m"},
		message_option,
		{.name = "--if-revision",
		 .value = "REVISION",
		 .help = "Fail unless this is the current revision",
		 .max = any_revision},
		{.name = "--wait",
		 .help = "Fail unless the node, or every leaderless member, enforces the policy"}};
	options.insert(options.end(), more);
	return options;
}

const Option group_argument{.name = "GROUP", .help = "Source group ID", .required = true};
const Option rule_argument{.name = "RULE", .help = "Rule ID", .required = true};

Query rule_query(const Session &session)
{
	return Query(text(policy_path, "/groups/", escaped(session.words.get("GROUP")), "/rules/",
			  escaped(session.words.get("RULE"))));
}

Result<> get_rule(const Session &session)
{
	Query query = rule_query(session);
	query.add("format", session.is_table() ? "yaml" : "");
	const auto answer =
		session.client().send({.method = "GET", .path = query.path(), .patience = policy_patience});
	if (!answer)
		return tl::unexpected(answer.error());
	session.print(session.is_table() ? answer->response.body
					 : structured(answer->json, session.style.format));
	return {};
}

Result<> set_rule(const Session &session)
{
	Query query = rule_query(session);
	query.add("before", session.words.get("--before"));
	return read_document(session).and_then(
		[&](const Document &rule) { return write_policy(session, rule, "PUT", query); });
}

} // namespace

std::vector<Command> policy_rule_commands()
{
	return {
		{.words = "policy rule get",
		 .help = "Print a rule in the format that `policy rule set` accepts",
		 .options = {group_argument, rule_argument},
		 .run = [](Session &session) { return get_rule(session); }},
		{.words = "policy rule set",
		 .help = "Add, replace or move a rule",
		 .options = write_options(
			 {{.name = "--before",
			   .value = "RULE",
			   .help = "Place it before this rule (default: same position, or last)"},
			  group_argument,
			  rule_argument,
			  policy_file_argument()}),
		 .run = [](Session &session) { return set_rule(session); },
		 .check = check_confirm},
		{.words = "policy rule delete",
		 .help = "Delete a rule",
		 .options = write_options({group_argument, rule_argument}),
		 .run =
			 [](Session &session) {
				 return write_policy(session, {}, "DELETE", rule_query(session));
			 },
		 .check = check_confirm},
	};
}

std::vector<Command> policy_commands()
{
	return {
		{.words = "policy apply",
		 .help = "Apply a policy file",
		 .options = write_options(
			 {{.name = "--yes", .help = "Skip the confirmation prompt"}, policy_file_argument()}),
		 .run = [](Session &session) { return apply_policy(session, ask_terminal); },
		 .check = check_confirm},
		{.words = "policy validate",
		 .help = "Check a policy file without applying it",
		 .options = {policy_file_argument()},
		 .run = [](Session &session) { return validate(session); }},
		{.words = "policy rollback",
		 .help = "Apply an earlier revision again",
		 .options = {message_option,
			     {.name = "REVISION",
			      .help = "Revision from `policy history`",
			      .required = true,
			      .max = any_revision,
			      .min = 1}},
		 .run = [](Session &session) { return roll_back(session); }},
		{.words = "policy confirm",
		 .help = "Keep a policy that was applied with --confirm",
		 .run = [](Session &session) { return confirm(session); }},
	};
}

} // namespace neuwerk::cli
