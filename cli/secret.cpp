// Implements `neuwerkctl secret`, which manages the secrets that all members share through the store.
#include "nouns.h"

#include "base/spelling.h"

namespace neuwerk::cli {

namespace {

Result<> change_secret(const Session &session, const char *method, const Json &body, const char *done)
{
	const std::string name = session.words.get("NAME");
	return session.client()
		.send_json(method, "/api/v1/secrets/" + percent_encoded(name), body)
		.transform([&](const Answer &) {
			session.done("secret " + name + done, Json::object({{"name", name}}));
		});
}

} // namespace

Result<std::string> read_secret(const Session &session)
{
	const std::string path = session.words.get("FILE");
	const auto bytes = NW_TRY(read_file(session.world, path));
	const auto saved = NW_TRY(decoded(bytes, path));
	return std::string(trimmed(saved));
}

std::vector<Handler> secret_handlers()
{
	const auto set = [](Session &session) {
		return read_secret(session).and_then([&](const std::string &value) {
			Json body = Json::object({{"value", value}});
			if (const auto hosts = session.words.all("--host"); !hosts.empty())
				body.set("hosts", Json::Array(hosts.begin(), hosts.end()));
			return change_secret(session, "PUT", body, " is set");
		});
	};
	const auto list = [](Session &session) {
		return session.show("/api/v1/secrets",
				    as_list(session.style,
					    {{"NAME", "name"}, {"UPDATED", "updated_at"}, {"HOSTS", "hosts"}},
					    "no secrets"));
	};
	return {
		{.words = "secret list", .run = list},
		{.words = "secret set", .run = set},
		{.words = "secret delete",
		 .run =
			 [](Session &session) {
				 return change_secret(session, "DELETE", Json(), " is deleted");
			 }},
	};
}

} // namespace neuwerk::cli
