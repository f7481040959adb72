// neuwerkctl sso provider: who vouches for people.
#include "nouns.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

const std::string providers_path = "/api/v1/settings/sso/providers";

std::string path_of(const Session &session)
{
	return providers_path + '/' + percent_encoded(session.words.get("ID"));
}

// The fields of a provider as spec/http-api.md §5.14 names them; the file keeps the client secret off the
// command line.
Result<> send_file(const Session &session, const char *method, const std::string &path)
{
	const std::string file = session.words.get("FILE");
	const auto body = read_object(session.world, file);
	if (!body)
		return std::unexpected(body.error());
	auto sent = session.send(method, path, *body, as_object(session.style));
	if (!sent && sent.error().kind == ErrorKind::invalid_argument)
		sent.error().what = text(file, ": ", sent.error().what);
	if (sent && path == providers_path)
		session.note("register the redirect URI https://HOST:PORT/api/v1/auth/sso/ID/callback at the "
			     "provider, with this id and the address in your browser");
	return sent;
}

Result<> erase(const Session &session)
{
	const auto answer = session.client().send_json("DELETE", path_of(session), {});
	if (!answer)
		return std::unexpected(answer.error());
	const std::string id = session.words.get("ID");
	session.done(text("deleted SSO provider ", id), Json::object({{"id", id}, {"deleted", true}}));
	session.warn_of(answer->response);
	return {};
}

Result<> test(const Session &session)
{
	const auto answer = session.client().send_json("POST", path_of(session) + "/test", {});
	if (!answer)
		return std::unexpected(answer.error());
	session.print(described(answer->json, session.style));
	if (!answer->json["ok"].truth())
		return fail(ErrorKind::unavailable, "the provider failed the test");
	return {};
}

} // namespace

std::vector<Handler> sso_handlers()
{
	return {
		{.words = "sso provider list",
		 .run =
			 [](Session &session) {
				 return session.show(providers_path,
						     as_list(session.style,
							     {{"ID", "id"},
							      {"NAME", "name"},
							      {"KIND", "kind"},
							      {"ENABLED", "enabled"},
							      {"ORDER", "display_order"},
							      {"DEFAULT ROLE", "default_role"},
							      {"ISSUER", "issuer_url"}},
							     "no SSO providers"));
			 }},
		{.words = "sso provider get",
		 .run =
			 [](Session &session) {
				 return session.show(path_of(session), as_object(session.style));
			 }},
		{.words = "sso provider create",
		 .run = [](Session &session) { return send_file(session, "POST", providers_path); }},
		{.words = "sso provider update",
		 .run = [](Session &session) { return send_file(session, "PUT", path_of(session)); }},
		{.words = "sso provider test", .run = test},
		{.words = "sso provider delete", .run = erase},
	};
}

} // namespace neuwerk::cli
