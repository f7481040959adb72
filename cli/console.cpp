// Defines `neuwerkctl console`, which prints a link that logs in to the web console once.
#include "nouns.h"

namespace neuwerk::cli {

namespace {

Result<> print_login_link(const Session &session)
{
	Json body = Json::object({{"first_login", session.words.has("--first-login")}});
	for (const auto &[option, field] :
	     {std::pair{"--user", "user"}, {"--role", "role"}, {"--base-url", "base_url"}})
		if (session.words.has(option))
			body.set(field, session.words.get(option));
	return session.send("POST", "/api/v1/local/login-links", body, [&](const Json &link) {
		const std::string url = link["url"].text();
		session.note("this link logs in once, until " + link["expires_at"].text());
		if (url.starts_with("https://127."))
			session.note("to open it on another computer, forward its port with `ssh -L`");
		return session.is_table() ? url + '\n' : structured(link, session.style.format);
	});
}

} // namespace

std::vector<Handler> console_handlers()
{
	return {{.words = "console", .run = print_login_link, .local = true}};
}

} // namespace neuwerk::cli
