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

Result<> set_up(const Session &session)
{
	std::vector<std::string> words{"setup"};
	for (const Option &option : own_options())
		if (session.words.has(option.name))
			words.push_back(option.is_flag()
						? option.name
						: option.name + '=' + session.words.get(option.name));
	return become_neuwerkd(session, std::move(words));
}

} // namespace

std::vector<Command> setup_commands()
{
	std::vector<Option> options = own_options();
	options.push_back(neuwerkd_options({"--config"}).front());
	return {{.words = "setup",
		 .help = "Choose the interfaces and write this host's configuration",
		 .options = std::move(options),
		 .run = set_up,
		 .offline = true}};
}

} // namespace neuwerk::cli
