// neuwerkctl setup, config, node: what the neuwerkd of this host does with its own files.
#include "neuwerkd.h"

#include "nouns.h"

namespace neuwerk::cli {

Result<> become_neuwerkd(const Session &session, std::vector<std::string> words)
{
	for (const Option &option : command_of("config check")->options)
		for (const std::string &value : session.words.all(option.name)) {
			words.push_back(option.name);
			words.push_back(value);
		}
	return session.world.become_neuwerkd(words);
}

Handler setup_handler(const std::vector<std::string> &words)
{
	std::string joined;
	for (const std::string &word : words)
		joined += joined.empty() ? word : ' ' + word;
	const auto run = [words, joined](const Session &session) {
		std::vector<std::string> line = words;
		for (const Option &option : command_of(joined)->options)
			for (const std::string &value : session.words.all(option.name))
				if (option.name != "--config") // become_neuwerkd() adds it.
					line.push_back(option.is_flag() ? option.name
									: option.name + '=' + value);
		return become_neuwerkd(session, std::move(line));
	};
	return {.words = joined, .run = run, .offline = true};
}

std::vector<Handler> neuwerkd_handlers()
{
	return {
		setup_handler({"setup"}),
		{.words = "node take-over",
		 .run =
			 [](Session &session) {
				 return become_neuwerkd(session,
							{"node", "take-over", session.words.get("CHOICE")});
			 },
		 .offline = true},
		{.words = "config check",
		 .run =
			 [](Session &session) {
				 return become_neuwerkd(session, {"config", "check"});
			 },
		 .offline = true},
		{.words = "config explain",
		 .run =
			 [](Session &session) {
				 return become_neuwerkd(session, {"config", "explain"});
			 },
		 .offline = true},
		{.words = "node reset-identity",
		 .run =
			 [](Session &session) {
				 return become_neuwerkd(session, {"node", "reset-identity"});
			 },
		 .offline = true},
	};
}

} // namespace neuwerk::cli
