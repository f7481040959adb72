// Implements `neuwerkctl setup`, which runs neuwerkd to write the first configuration of this host.
#include "neuwerkd.h"

#include "nouns.h"

namespace neuwerk::cli {

namespace {

// As in userspace/daemon/neuwerkd_main.cpp.
std::vector<Option> own_options()
{
	return {{.name = "--inside", .value = "INTERFACE", .help = "Interface that faces the clients"},
		{.name = "--outside", .value = "INTERFACE", .help = "Interface that faces the internet"},
		{.name = "--management",
		 .value = "INTERFACE",
		 .help = "Separate interface for SSH, the API and metrics"},
		{.name = "--api", .help = "Open the API on the same data ports as SSH"},
		{.name = "--replace", .help = "Replace an existing configuration and keep a copy"},
		{.name = "--yes", .help = "Skip the confirmation prompt"}};
}

} // namespace

Command setup_command(const std::vector<std::string> &words, std::string help,
		      const std::vector<Option> &options)
{
	Command command{.help = std::move(help), .options = options, .offline = true};
	for (const std::string &word : words)
		command.words += command.words.empty() ? word : ' ' + word;
	command.options.push_back(neuwerkd_options({"--config"}).front());
	command.run = [words, options](const Session &session) {
		std::vector<std::string> line = words;
		for (const Option &option : options)
			for (const std::string &value : session.words.all(option.name))
				line.push_back(option.is_flag() ? option.name : option.name + '=' + value);
		return become_neuwerkd(session, std::move(line));
	};
	return command;
}

std::vector<Command> setup_commands()
{
	return {setup_command({"setup"}, "Choose the interfaces and write this host's configuration",
			      own_options())};
}

} // namespace neuwerk::cli
