// neuwerkctl config, node: what the neuwerkd of this host does with its own files.
#include "neuwerkd.h"

#include "nouns.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

// As in userspace/daemon/neuwerkd_main.cpp.
const std::vector<Option> &all_options()
{
	static const std::vector<Option> options = {
		{.name = "--config",
		 .value = "FILE",
		 .help = "Configuration file (default /etc/neuwerk/config.yaml)",
		 .is_file = true},
		{.name = "--cluster-bind",
		 .value = "IP:PORT",
		 .help = "Cluster listener address (default 127.0.0.1:9600)"},
		{.name = "--cluster-join-bind",
		 .value = "IP:PORT",
		 .help = "Join listener address (default: the cluster port plus 1)"},
		{.name = "--cluster-advertise",
		 .value = "HOST:PORT",
		 .help = "Address that other nodes use to reach the cluster listener"},
		{.name = "--join",
		 .value = "HOST:PORT",
		 .help = "Join listener of an existing member (repeatable)",
		 .repeated = true},
		{.name = "--cluster-data-dir",
		 .value = "DIRECTORY",
		 .help = "Directory for this member's keys and certificates",
		 .is_file = true},
		{.name = "--node-id-path", .value = "FILE", .help = "Node UUID file", .is_file = true},
		{.name = "--bootstrap-token-path",
		 .value = "FILE",
		 .help = "Bootstrap token file (mode 0600)",
		 .is_file = true},
	};
	return options;
}

} // namespace

std::vector<Option> neuwerkd_options(const std::vector<std::string> &names)
{
	std::vector<Option> chosen;
	for (const Option &option : all_options())
		if (names.empty() || option.name == "--config" ||
		    std::ranges::find(names, option.name) != names.end())
			chosen.push_back(option);
	return chosen;
}

Result<> become_neuwerkd(const Session &session, std::vector<std::string> words)
{
	for (const Option &option : all_options())
		for (const std::string &value : session.words.all(option.name)) {
			words.push_back(option.name);
			words.push_back(value);
		}
	return session.world.become_neuwerkd(words);
}

std::vector<Command> neuwerkd_commands()
{
	return {
		{.words = "config check",
		 .help = "Validate the local configuration; exit code 78 if it is invalid",
		 .options = neuwerkd_options(),
		 .run =
			 [](Session &session) {
				 return become_neuwerkd(session, {"config", "check"});
			 },
		 .offline = true},
		{.words = "config explain",
		 .help = "Print the effective configuration and the source of each value",
		 .options = neuwerkd_options(),
		 .run =
			 [](Session &session) {
				 return become_neuwerkd(session, {"config", "explain"});
			 },
		 .offline = true},
		{.words = "node reset-identity",
		 .help = "Give a cloned machine a new identity; stop neuwerkd first",
		 .options = neuwerkd_options({"--cluster-data-dir", "--node-id-path"}),
		 .run =
			 [](Session &session) {
				 return become_neuwerkd(session, {"node", "reset-identity"});
			 },
		 .offline = true},
	};
}

} // namespace neuwerk::cli
