// neuwerkctl settings: the switches of an appliance.
#include "nouns.h"

#include "base/text.h"
#include "client/client.h"
#include "store/records/node_settings.h"

#include <cctype>

namespace neuwerk::cli {

namespace {

std::string path_of(const std::string &setting)
{
	return "/api/v1/settings/" + setting;
}

Result<> set_performance_mode(const Session &session)
{
	const Json body = Json::object({{"enabled", session.words.get("STATE") == "on"}});
	return session.send("PUT", path_of("performance-mode"), body, as_object(session.style));
}

Result<> set_threat_intel(const Session &session)
{
	Json body = Json::object();
	if (session.words.has("--enabled"))
		body.set("enabled", session.words.get("--enabled") == "on");
	if (session.words.has("--alert-threshold"))
		body.set("alert_threshold", session.words.get("--alert-threshold"));
	return session.send("PUT", path_of("threat-intel"), body, as_object(session.style));
}

Result<> choose(const records::NodeSetting &setting, const std::string &word, const Session &session)
{
	const std::string path = path_of(std::string(setting.name));
	if (word == "default")
		return session.send("DELETE", path, Json(), as_object(session.style));
	Json body = Json::object({{std::string(setting.field), word}});
	if (session.words.has("--for"))
		body.set("ttl_secs", parse_duration_s(session.words.get("--for")).value_or(0));
	return session.send("PUT", path, body, as_object(session.style));
}

Result<> check_choice(const std::string &word, const Words &words)
{
	if (!words.has("--for"))
		return {};
	if (word == "default")
		return fail(ErrorKind::invalid_argument, "--for cannot be used with default");
	const auto duration_s = parse_duration_s(words.get("--for"));
	return duration_s ? Result<>() : std::unexpected(duration_s.error());
}

Handler command_for(const records::NodeSetting &setting)
{
	std::string argument(setting.field);
	for (char &letter : argument)
		letter = static_cast<char>(std::toupper(letter));
	return {.words = text("settings ", setting.name),
		.run =
			[&setting, argument](Session &session) {
				return choose(setting, session.words.get(argument), session);
			},
		.check = [argument](const Words &words) { return check_choice(words.get(argument), words); }};
}

} // namespace

std::vector<Handler> settings_handlers()
{
	std::vector<Handler> commands{
		{.words = "settings get",
		 .run =
			 [](Session &session) {
				 return session.show(path_of(session.words.get("SETTING")),
						     as_object(session.style));
			 }},
		{.words = "settings set performance-mode", .run = set_performance_mode},
		{.words = "settings set threat-intel",
		 .run = set_threat_intel,
		 .check = [](const Words &words) -> Result<> {
			 if (!words.has("--enabled") && !words.has("--alert-threshold"))
				 return fail(ErrorKind::invalid_argument,
					     "missing --enabled or --alert-threshold");
			 return {};
		 }},
	};
	for (const records::NodeSetting &setting : records::node_settings())
		commands.push_back(command_for(setting));
	return commands;
}

} // namespace neuwerk::cli
