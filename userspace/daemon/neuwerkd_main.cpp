// The program neuwerkd: its command line.
#include "base/error_codes.h"
#include "cluster/transport/transport.h"
#include "daemon/config/config.h"
#include "daemon/neuwerkd.h"

#include <CLI/CLI.hpp>

#include <cstdio>

namespace {

void add_cluster_flags(CLI::App &app, neuwerk::daemon::ClusterFlags &flags)
{
	app.add_option("--cluster-bind", flags.bind, "cluster listener (127.0.0.1:9600)")
		->option_text("IP:PORT");
	app.add_option("--cluster-join-bind", flags.join_bind, "join listener (the port after it)")
		->option_text("IP:PORT");
	app.add_option("--cluster-advertise", flags.advertise, "cluster listener as the others reach it")
		->option_text("HOST:PORT");
	app.add_option("--join", flags.join_seeds, "join listener of a member; may stand several times")
		->option_text("HOST:PORT")
		->expected(1)
		->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
		->allow_extra_args(false);
	app.add_option("--cluster-data-dir", flags.data_directory, "keys and certificates of this member")
		->option_text("DIRECTORY");
	app.add_option("--node-id-path", flags.node_id_path, "UUID of this node")->option_text("FILE");
	app.add_option("--bootstrap-token-path", flags.token_path, "tokens of newcomers, mode 0600")
		->option_text("FILE");
}

int wrong_usage(const char *what)
{
	std::fprintf(stderr, "neuwerkd: %s\n", what);
	return neuwerk::exit_usage;
}

struct RestoreWords {
	neuwerk::daemon::Restoration wanted;
	bool from_state = false;
};

CLI::App *add_restore(CLI::App &app, RestoreWords &words)
{
	CLI::App *restore = app.add_subcommand("restore", "begin anew from a backup, after a disaster");
	CLI::Option *archive = restore->add_option("FILE", words.wanted.archive, "a backup");
	CLI::Option *own =
		restore->add_flag("--from-state", words.from_state, "from what this node itself still holds");
	restore->add_flag("--set-aside", words.wanted.set_aside, "rename what this node has, then go on");
	restore->add_flag("--check", words.wanted.only_check, "look at it and change nothing");
	archive->excludes(own);
	return restore;
}

CLI::App *add_setup(CLI::App &app, neuwerk::daemon::SetupWish &wish)
{
	CLI::App *setup =
		app.add_subcommand("setup", "ask which interface is which, write the configuration");
	setup->add_option("--inside", wish.inside, "leads to the clients")->option_text("INTERFACE");
	setup->add_option("--outside", wish.outside, "leads to the internet")->option_text("INTERFACE");
	setup->add_option("--management", wish.management, "for SSH, API and metrics")
		->option_text("INTERFACE");
	setup->add_flag("--replace", wish.may_replace, "a configuration that is there");
	setup->add_flag("--yes", wish.is_confirmed, "write without asking");
	return setup->fallthrough();
}

// Of the program itself and of `node take-over`.
CLI::Option *add_choice(CLI::App &app, const char *name, std::string &choice)
{
	return app.add_option(name, choice, "the records that count where this node has some and is to join")
		->option_text("cluster|mine")
		->check(CLI::IsMember({"cluster", "mine"}));
}

} // namespace

int main(int argc, char **argv)
{
	using namespace neuwerk;

	cluster::allow_only_tls_1_3(); // while there is one thread
	std::string config_path = daemon::default_config_path;
	daemon::ClusterFlags flags;
	CLI::App app("Neuwerk: egress firewall and NAT controller. Configured by its configuration file; the "
		     "flags below win over its section cluster, and any of them makes this node a member.");
	app.add_option("--config", config_path, "configuration file")->capture_default_str();
	add_cluster_flags(app, flags);
	std::string take_over_flag;
	add_choice(app, "--take-over", take_over_flag);
	app.set_version_flag("--version", "neuwerkd " NW_VERSION);
	CLI::App *uninstall =
		app.add_subcommand("uninstall", "detach the programs and remove every pinned map");
	CLI::App *configuration = app.add_subcommand("config", "look at the configuration, change nothing");
	CLI::App *check = configuration->add_subcommand("check", "whether neuwerkd would start with it");
	CLI::App *explain =
		configuration->add_subcommand("explain", "its canonical form, and where each value is from");
	configuration->require_subcommand(1);
	CLI::App *token = app.add_subcommand("token", "the secrets that newcomers to a cluster show");
	CLI::App *create = token->add_subcommand("create", "add a random one to the file of this node");
	token->require_subcommand(1);
	std::string kid;
	create->add_option("--kid", kid, "its name, as 2026-q3")->option_text("KID")->required();
	CLI::App *node = app.add_subcommand("node", "this machine as a node");
	CLI::App *reset =
		node->add_subcommand("reset-identity", "become a new node, after cloning a machine");
	CLI::App *take_over = node->add_subcommand(
		"take-over", "choose, for the next start, whose records count where this node is to join");
	std::string choice;
	add_choice(*take_over, "CHOICE", choice)->required();
	node->require_subcommand(1);
	daemon::SetupWish wish;
	const CLI::App *setup = add_setup(app, wish);
	RestoreWords restoration;
	CLI::App *restore = add_restore(app, restoration);
	for (CLI::App *verb :
	     {uninstall, configuration, check, explain, token, create, node, reset, take_over, restore})
		verb->fallthrough();
	try {
		app.parse(argc, argv);
	} catch (const CLI::Success &answer) {
		return app.exit(answer);
	} catch (const CLI::ParseError &error) {
		return wrong_usage(error.what());
	}
	if (*check)
		return daemon::check_configuration(config_path, flags);
	if (*explain)
		return daemon::explain_configuration(config_path, flags);
	if (*setup)
		return daemon::set_up_host(config_path, wish);
	if (*create)
		return daemon::create_token(config_path, flags, kid);
	if (*reset)
		return daemon::reset_identity(config_path, flags);
	if (*take_over)
		return daemon::take_over(config_path, flags, choice);
	if (*restore && restoration.wanted.archive.empty() && !restoration.from_state)
		return wrong_usage("restore: FILE or --from-state");
	if (*restore)
		return daemon::restore_records(config_path, flags, restoration.wanted);
	if (*uninstall)
		return daemon::uninstall(config_path, flags);
	if (!take_over_flag.empty())
		if (const int code = daemon::take_over(config_path, flags, take_over_flag); code != exit_ok)
			return code;
	return daemon::run(config_path, flags);
}
