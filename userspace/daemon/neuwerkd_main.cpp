// The program neuwerkd: its command line.
#include "base/error_codes.h"
#include "base/version/version.h"
#include "cluster/raft/transport/transport.h"
#include "controller/config/config.h"
#include "daemon/neuwerkd.h"
#include "features/expiry/expiry_process.h"

#include <CLI/CLI.hpp>

#include <cerrno>
#include <cstdio>

namespace {

void add_cluster_flags(CLI::App &app, neuwerk::daemon::ClusterFlags &flags)
{
	app.add_option("--cluster-bind", flags.bind, "cluster listener address (default: 127.0.0.1:9600)")
		->option_text("IP:PORT");
	app.add_option("--cluster-join-bind", flags.join_bind,
		       "join listener address (default: cluster port + 1)")
		->option_text("IP:PORT");
	app.add_option("--cluster-advertise", flags.advertise, "cluster address that other nodes connect to")
		->option_text("HOST:PORT");
	app.add_option("--join", flags.join_seeds, "join listener of an existing member; repeatable")
		->option_text("HOST:PORT")
		->expected(1)
		->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
		->allow_extra_args(false);
	app.add_option("--cluster-data-dir", flags.data_directory,
		       "directory for this member's keys and certificates")
		->option_text("DIRECTORY");
	app.add_option("--node-id-path", flags.node_id_path, "file with this node's UUID")
		->option_text("FILE");
	app.add_option("--bootstrap-token-path", flags.token_path, "bootstrap token file (mode 0600)")
		->option_text("FILE");
}

int wrong_usage(const char *what)
{
	std::fprintf(stderr, "%s: %s\n", program_invocation_short_name, what);
	return neuwerk::exit_usage;
}

struct RestoreWords {
	neuwerk::daemon::Restoration wanted;
	bool from_state = false;
};

CLI::App *add_restore(CLI::App &app, RestoreWords &words)
{
	CLI::App *restore = app.add_subcommand("restore", "restore this node from a backup");
	CLI::Option *archive = restore->add_option("FILE", words.wanted.archive, "a backup");
	CLI::Option *own =
		restore->add_flag("--from-state", words.from_state, "restore from this node's own records");
	restore->add_flag("--set-aside", words.wanted.set_aside, "rename the existing state, then restore");
	restore->add_flag("--check", words.wanted.only_check, "check the source without restoring it");
	archive->excludes(own);
	return restore;
}

CLI::App *add_setup(CLI::App &app, neuwerk::daemon::SetupWish &wish)
{
	CLI::App *setup =
		app.add_subcommand("setup", "select the interfaces and write the configuration file");
	setup->add_option("--inside", wish.inside, "interface facing the clients")->option_text("INTERFACE");
	setup->add_option("--outside", wish.outside, "interface facing the internet")
		->option_text("INTERFACE");
	setup->add_option("--management", wish.management, "interface for SSH, API and metrics")
		->option_text("INTERFACE");
	setup->add_flag("--api", wish.opens_api, "open the API on the same data ports as SSH");
	setup->add_flag("--replace", wish.may_replace, "replace an existing configuration file");
	setup->add_flag("--yes", wish.is_confirmed, "do not ask for confirmation");
	return setup->fallthrough();
}

// Returns the verbs `setup` and `end`.
std::pair<CLI::App *, CLI::App *> add_pair_verbs(CLI::App &app, neuwerk::daemon::PairSetup &options)
{
	CLI::App *pair =
		app.add_subcommand("pair", "manage a failover pair")->fallthrough()->require_subcommand(1);
	CLI::App *verb = pair->add_subcommand("setup", "see neuwerkctl pair setup --help");
	verb->add_option("--node", options.node);
	verb->add_option("--peer", options.peer);
	verb->add_option("--sync-peer", options.sync_peer);
	verb->add_option("--inside-address", options.inside_addresses);
	verb->add_option("--outside-address", options.outside_addresses);
	verb->add_option("--member", options.members);
	verb->add_option("--router-id", options.router_id);
	verb->add_flag("--unicast", options.is_unicast);
	verb->add_option("--key-file", options.key_file);
	verb->add_option("--keepalived-config", options.keepalived_path);
	verb->add_flag("--replace", options.may_replace);
	CLI::App *end = pair->add_subcommand("end", "see neuwerkctl pair end --help");
	end->add_flag("--leave", options.is_leaving);
	end->add_option("--keepalived-config", options.keepalived_path);
	return {verb->fallthrough(), end->fallthrough()};
}

// Returns the verbs `check` and `explain`.
std::pair<CLI::App *, CLI::App *> add_config_verbs(CLI::App &app)
{
	CLI::App *config = app.add_subcommand("config", "inspect the configuration");
	config->fallthrough()->require_subcommand(1);
	CLI::App *check = config->add_subcommand("check", "validate the configuration file");
	CLI::App *explain =
		config->add_subcommand("explain", "show the effective settings and the origin of each");
	return {check, explain};
}

// Returns the verbs `create` and `remove`.
std::pair<CLI::App *, CLI::App *> add_token_verbs(CLI::App &app, std::string &kid,
						  std::string &data_plane_path)
{
	CLI::App *token = app.add_subcommand("token", "manage bootstrap tokens for joining a cluster");
	token->fallthrough()->require_subcommand(1);
	CLI::App *create = token->add_subcommand("create", "add a random token to this node's token file");
	create->add_option("--kid", kid, "token name, for example 2026-q3")->option_text("KID")->required();
	create->add_option("--for-data-planes", data_plane_path,
			   "limit the token to data planes, and write their token file")
		->option_text("FILE");
	CLI::App *remove = token->add_subcommand("remove", "remove a token from this node's token file");
	remove->add_option("--kid", kid, "name of the token to remove")->option_text("KID")->required();
	return {create->fallthrough(), remove->fallthrough()};
}

// Of the program itself and of `node take-over`.
CLI::Option *add_choice(CLI::App &app, const char *name, std::string &choice)
{
	return app.add_option(name, choice, "which records to keep if a joining node has its own")
		->option_text("cluster|mine")
		->check(CLI::IsMember({"cluster", "mine"}));
}

int run_command_line(int argc, char **argv)
{
	using namespace neuwerk;

	cluster::allow_only_tls_1_3(); // while there is one thread
	std::string config_path = daemon::default_config_path;
	daemon::ClusterFlags flags;
	CLI::App app(
		"Neuwerk: egress firewall and NAT controller. Settings come from the configuration file. The "
		"cluster flags override its cluster section and make this node a cluster member.");
	app.add_option("--config", config_path, "configuration file")->capture_default_str();
	add_cluster_flags(app, flags);
	std::string take_over_flag;
	add_choice(app, "--take-over", take_over_flag);
	app.set_version_flag("--version", std::string("neuwerkd ") + build_version);
	CLI::App *uninstall =
		app.add_subcommand("uninstall", "detach the XDP programs and remove all pinned maps");
	const auto [check, explain] = add_config_verbs(app);
	std::string kid, data_plane_path;
	const auto [create, remove] = add_token_verbs(app, kid, data_plane_path);
	CLI::App *node = app.add_subcommand("node", "manage this node's identity");
	CLI::App *reset =
		node->add_subcommand("reset-identity", "reset the node identity, for example after cloning");
	CLI::App *take_over = node->add_subcommand(
		"take-over", "choose whether the next start keeps this node's records or the cluster's");
	std::string choice;
	add_choice(*take_over, "CHOICE", choice)->required();
	node->require_subcommand(1);
	daemon::SetupWish wish;
	const CLI::App *setup = add_setup(app, wish);
	daemon::PairSetup pair;
	const auto [pair_setup, pair_end] = add_pair_verbs(app, pair);
	RestoreWords restoration;
	CLI::App *restore = add_restore(app, restoration);
	for (CLI::App *verb : {uninstall, check, explain, node, reset, take_over, restore})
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
	if (*pair_setup || *pair_end)
		return daemon::change_pair(config_path, pair, pair_end->parsed());
	if (*create)
		return daemon::create_token(config_path, flags, kid, data_plane_path);
	if (*remove)
		return daemon::remove_token(config_path, flags, kid);
	if (*reset)
		return daemon::reset_identity(config_path, flags);
	if (*take_over)
		return daemon::take_over(config_path, flags, choice);
	if (*restore && restoration.wanted.archive.empty() && !restoration.from_state)
		return wrong_usage("restore: specify FILE or --from-state");
	if (*restore)
		return daemon::restore_records(config_path, flags, restoration.wanted);
	if (*uninstall)
		return daemon::uninstall(config_path, flags);
	if (!take_over_flag.empty())
		if (const int code = daemon::take_over(config_path, flags, take_over_flag); code != exit_ok)
			return code;
	return daemon::run(config_path, flags);
}

} // namespace

int main(int argc, char **argv)
{
	using namespace neuwerk::daemon;
	return argc == 1 && argv[0] == expiry_process_name ? run_expiry_process()
							   : run_command_line(argc, argv);
}
