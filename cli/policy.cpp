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
		return std::unexpected(document.error());
	const auto answer = send_document(session, *document, "POST", policy_path + "/validate");
	if (!answer)
		return std::unexpected(answer.error());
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
	if (auto wanted = confirm_edit(session, ask_terminal); !wanted)
		return wanted;
	Json body = Json::object({{"revision", std::uint64_t{std::stoull(session.words.get("REVISION"))}}});
	if (session.words.has("--message"))
		body.set("message", session.words.get("--message"));
	const auto answer = session.client().send({.method = "POST",
						   .path = policy_path + "/rollback",
						   .body = body.compact(),
						   .content_type = "application/json",
						   .patience = policy_patience});
	if (!answer)
		return std::unexpected(answer.error());
	print_outcome(session, outcome_of(answer->response));
	return {};
}

Result<> confirm(const Session &session)
{
	const auto answer = session.client().send_json("POST", policy_path + "/confirm", {});
	if (!answer)
		return std::unexpected(answer.error());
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

Query rule_query(const Session &session)
{
	return Query(text(policy_path, "/groups/", percent_encoded(session.words.get("GROUP")), "/rules/",
			  percent_encoded(session.words.get("RULE"))));
}

Result<> get_rule(const Session &session)
{
	Query query = rule_query(session);
	query.add("format", session.is_table() ? "yaml" : "");
	const auto answer =
		session.client().send({.method = "GET", .path = query.path(), .patience = policy_patience});
	if (!answer)
		return std::unexpected(answer.error());
	session.print(session.is_table() ? answer->response.body
					 : structured(answer->json, session.style.format));
	return {};
}

Result<> write_rule(const Session &session, const Document &rule, const char *method, const Query &query)
{
	return confirm_edit(session, ask_terminal).and_then([&] {
		return write_policy(session, rule, method, query);
	});
}

Result<> set_rule(const Session &session)
{
	Query query = rule_query(session);
	query.add("before", session.words.get("--before"));
	return read_document(session).and_then(
		[&](const Document &rule) { return write_rule(session, rule, "PUT", query); });
}

} // namespace

std::vector<Handler> policy_rule_handlers()
{
	return {
		{.words = "policy rule get", .run = get_rule},
		{.words = "policy rule set", .run = set_rule, .check = check_confirm},
		{.words = "policy rule delete",
		 .run =
			 [](Session &session) {
				 return write_rule(session, {}, "DELETE", rule_query(session));
			 },
		 .check = check_confirm},
	};
}

std::vector<Handler> policy_handlers()
{
	return {
		{.words = "policy apply",
		 .run = [](Session &session) { return apply_policy(session, ask_terminal); },
		 .check = check_confirm},
		{.words = "policy validate", .run = validate},
		{.words = "policy rollback", .run = roll_back},
		{.words = "policy confirm", .run = confirm},
	};
}

} // namespace neuwerk::cli
