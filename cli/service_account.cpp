// neuwerkctl service-account, token: accounts of programs and what they log in with.
#include "base/text.h"
#include "checked_write.h"
#include "client/client.h"
#include "nouns.h"

namespace neuwerk::cli {

namespace {

const std::string accounts_path = "/api/v1/service-accounts";

// An account by its id, or by its name when only one active account has it. The API has no GET by id (spec
// §5.6), so the list is read.
Result<Json> find_account(const Session &session, const std::string &words, const char *query = "")
{
	const auto answer = session.client().get(accounts_path + query);
	if (!answer)
		return std::unexpected(answer.error());
	const Json *found = nullptr;
	for (const Json &account : answer->json.items()) {
		if (account["id"].text() == words)
			return account;
		if (account["name"].text() != words || account["status"].text() != "active")
			continue;
		if (found)
			return fail(ErrorKind::conflict, text("service account '", words,
							      "': several have this name; give the id"));
		found = &account;
	}
	if (!found)
		return fail(ErrorKind::not_found, text("service account '", words, "': not found"));
	return *found;
}

std::string account_path(const Json &account)
{
	return accounts_path + '/' + percent_encoded(account["id"].text());
}

Result<> create_account(const Session &session)
{
	Json body =
		Json::object({{"name", session.words.get("NAME")}, {"role", session.words.get("--role")}});
	if (session.words.has("--description"))
		body.set("description", session.words.get("--description"));
	return session.send("POST", accounts_path, body, as_object(session.style));
}

// PUT replaces everything: what the line does not say stays as it is.
Result<> update_account(const Session &session)
{
	const auto account = find_account(session, session.words.get("ACCOUNT"), "?etags=true");
	if (!account)
		return std::unexpected(account.error());
	const auto field = [&](const char *option, const char *key) -> Json {
		return session.words.has(option) ? Json(session.words.get(option)) : (*account)[key];
	};
	const Json body = Json::object({{"name", field("--name", "name")},
					{"description", field("--description", "description")},
					{"role", field("--role", "role")}});
	return send_if_unchanged(session, (*account)["etag"].text(), "PUT", account_path(*account), body,
				 as_object(session.style));
}

std::string created_query(const Words &words)
{
	return words.has("--revoke-created") ? "?revoke_created=true" : "";
}

Result<> disable_account(const Session &session)
{
	const auto account = find_account(session, session.words.get("ACCOUNT"));
	if (!account)
		return std::unexpected(account.error());
	const auto answer = session.client().send_json(
		"DELETE", account_path(*account) + created_query(session.words), {});
	if (!answer)
		return std::unexpected(answer.error());
	session.warn_of(answer->response);
	session.done(text("disabled service account ", (*account)["name"].text(), " (",
			  (*account)["id"].text(), "); its tokens are revoked"),
		     Json::object({{"id", (*account)["id"]}, {"status", "disabled"}}));
	return {};
}

Result<> mint_token(const Session &session)
{
	const auto account = find_account(session, session.words.get("ACCOUNT"));
	if (!account)
		return std::unexpected(account.error());
	Json body = Json::object();
	for (const auto &[option, key] : {std::pair{"--name", "name"}, {"--role", "role"}})
		if (session.words.has(option))
			body.set(key, session.words.get(option));
	if (session.words.has("--ttl"))
		body.set("ttl", ttl_of(session.words));
	if (session.words.has("--eternal"))
		body.set("eternal", true);
	return session.send("POST", account_path(*account) + "/tokens", body, [&](const Json &answer) {
		if (!session.is_table())
			return structured(answer, session.style.format);
		const Json &meta = answer["token_meta"];
		const std::string end = meta["expires_at"].text();
		session.note(text("token ", meta["id"].text(), ", role ", meta["role"].text(), ", ",
				  end.empty() ? "never expires" : "expires " + end,
				  "; it is shown only once"));
		return answer["token"].text() + '\n';
	});
}

Result<> list_tokens(const Session &session)
{
	const auto account = find_account(session, session.words.get("ACCOUNT"));
	if (!account)
		return std::unexpected(account.error());
	return session.show(account_path(*account) + "/tokens", as_list(session.style,
									{{"ID", "id"},
									 {"NAME", "name"},
									 {"ROLE", "role"},
									 {"STATUS", "status"},
									 {"CREATED", "created_at"},
									 {"EXPIRES", "expires_at"},
									 {"LAST USED", "last_used_at"},
									 {"KEY", "kid"}},
									"no tokens"));
}

Result<> revoke_token(const Session &session)
{
	const auto account = find_account(session, session.words.get("ACCOUNT"));
	if (!account)
		return std::unexpected(account.error());
	const std::string token = session.words.get("TOKEN_ID");
	const auto answer = session.client().send_json(
		"DELETE",
		account_path(*account) + "/tokens/" + percent_encoded(token) + created_query(session.words),
		{});
	if (!answer)
		return std::unexpected(answer.error());
	session.warn_of(answer->response);
	session.done(text("revoked token ", token), Json::object({{"id", token}, {"status", "revoked"}}));
	return {};
}

} // namespace

Result<> check_ttl(const Words &words)
{
	const std::string ttl = words.get("--ttl");
	if (ttl.empty())
		return {};
	const auto duration_s = parse_duration_s(ttl, 1);
	if (!duration_s)
		return fail(ErrorKind::invalid_argument,
			    text("invalid ttl duration: ", ttl, ": ", duration_s.error().what));
	return *duration_s == 0 ? fail(ErrorKind::invalid_argument, "ttl must be positive") : Result<>{};
}

// The API takes digits and perhaps one of these units (spec/http-api.md §5.6).
std::string ttl_of(const Words &words)
{
	const std::string ttl = words.get("--ttl");
	const auto unit = ttl.find_first_not_of("0123456789");
	const bool is_known = unit == std::string::npos ||
			      (unit > 0 && unit + 1 == ttl.size() &&
			       std::string_view("smhdSMHD").find(ttl[unit]) != std::string_view::npos);
	return is_known ? ttl : text(parse_duration_s(ttl, 1).value_or(0));
}

std::vector<Handler> service_account_handlers()
{
	const std::vector<Column> columns = {{"ID", "id"},
					     {"NAME", "name"},
					     {"ROLE", "role"},
					     {"STATUS", "status"},
					     {"CREATED", "created_at"},
					     {"BY", "created_by"},
					     {"DESCRIPTION", "description"}};
	return {
		{.words = "service-account list",
		 .run =
			 [columns](Session &session) {
				 return session.show(accounts_path,
						     as_list(session.style, columns, "no service accounts"));
			 }},
		{.words = "service-account create", .run = create_account},
		{.words = "service-account update", .run = update_account},
		{.words = "service-account disable", .run = disable_account},
		{.words = "token mint",
		 .run = mint_token,
		 .check = [](const Words &words) -> Result<> {
			 if (words.has("--ttl") && words.has("--eternal"))
				 return fail(ErrorKind::invalid_argument,
					     "--ttl and --eternal are mutually exclusive");
			 return check_ttl(words);
		 }},
		{.words = "token list", .run = list_tokens},
		{.words = "token revoke", .run = revoke_token},
	};
}

} // namespace neuwerk::cli
