// The verbs of neuwerkd that serve nobody: each reads the configuration, does one thing and ends.
#include "daemon/neuwerkd.h"

#include "base/printable.h"
#include "base/error_codes.h"
#include "base/text.h"
#include "daemon/components.h"
#include "controller/config/policy_file_check.h"
#include "controller/config/section.h"
#include "controller/host/host.h"
#include "controller/recovery/joining.h"
#include "controller/recovery/offline.h"
#include "daemon/helper/daemon_files.h"
#include "daemon/helper/ownership.h"
#include "dataplane/nic/plan.h"
#include "features/host_conflicts/survey.h"
#include "features/login/link_login.h"

#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <functional>
#include <iostream>

namespace neuwerk::daemon {

namespace {

int refuse_with(const Error &error, int exit_code)
{
	std::fprintf(stderr, "%s: %s\n", program_invocation_short_name,
		     printable(error.what, Escape::controls_but_layout).c_str());
	return error.kind == ErrorKind::forbidden ? exit_privilege : exit_code;
}

int print(const std::string &answer)
{
	const bool is_out = std::fputs(answer.c_str(), stdout) >= 0 && std::fflush(stdout) == 0;
	return is_out ? exit_ok : exit_failed;
}

// What may happen only while no neuwerkd has the files; prints what `change` says.
int change_files(const std::string &config_path, const ClusterFlags &flags,
		 const std::function<Result<std::string>(Files &, const Config &)> &change)
{
	SystemFiles files;
	const auto config = read_config(files, config_path, flags, config_sections());
	if (!config)
		return refuse_with(config.error(), exit_config);
	if (const auto made = make_directories(config->paths.run); !made)
		return refuse_with(made.error(), exit_failed);
	const auto lock = lock_instance(config->paths.run + "/neuwerkd.lock");
	if (!lock)
		return refuse_with(lock.error(),
				   lock.error().kind == ErrorKind::conflict ? exit_running : exit_failed);
	if (owner_of_directory(config->paths.state).uid != geteuid()) // Root may have copied files there.
		(void)hand_over_files(*config, config_path);
	const WritingAsDaemon owner(*config);
	const auto changed = change(files, *config);
	return changed ? print(*changed) : refuse_with(changed.error(), exit_failed);
}

// The configuration is already written, so a failure here does not fail `setup`.
std::string login_advice(Files &files, const std::string &config_path)
{
	if (files.read(directory_of(config_path) + "/no-login-link"))
		return "";
	const auto config = read_config(files, config_path, {}, config_sections());
	const auto url = config.and_then([&](const Config &read) {
		const WritingAsDaemon owner(read);
		return create_setup_link(files, read);
	});
	if (!url)
		return text("No login link: ", url.error().what, ". Run `neuwerkctl console` later.\n");
	return text("When neuwerkd runs, this link logs in to the web console once, within ",
		    link_lifetime_s / 60, " minutes:\n  ", *url, '\n',
		    url->starts_with("https://127.") ? "Forward its port with `ssh -L`. " : "",
		    "`neuwerkctl console` prints a new link.\n");
}

// Where others reach the join listener of this node.
std::string own_seed_of(const ClusterConfig &cluster)
{
	const std::string &advertise = cluster.advertise;
	return text(advertise.substr(0, advertise.rfind(':') + 1), join_bind_of(cluster).port);
}

} // namespace

int check_configuration(const std::string &config_path, const ClusterFlags &flags)
{
	SystemFiles files;
	const auto config = read_config(files, config_path, flags, config_sections());
	if (!config)
		return refuse_with(config.error(), exit_config);
	const dataplane::PortReport ports = dataplane::survey_ports(config->dataplane.ports);
	for (const std::string &problem : ports.problems)
		(void)refuse_with({ErrorKind::invalid_argument, problem}, exit_config);
	const auto policy_warnings = check_policy_file(files, *config);
	if (!policy_warnings)
		return refuse_with(policy_warnings.error(), exit_config);
	for (const ConfigSection *section : config->sections)
		if (const auto checked = section->check ? section->check(*config) : Result<>(); !checked)
			return refuse_with(checked.error(), exit_config);
	if (!ports.problems.empty())
		return exit_config;
	const std::string where =
		config->cluster ? text("is a member of a cluster, reached at ", config->cluster->advertise)
		: config->subscription ? text("is a data plane of ", config->subscription->parents.front())
		: config->gossip.records_fabric.empty() ? "is standalone"
							: "is configured for a leaderless cluster";
	std::string out = text(config_path, ": valid; this node ", where, '\n');
	// The stored policy is not read here, and any later one may intercept.
	const auto conflicts = survey_host_conflicts(*config, {!config->dns_upstreams.empty(), true});
	for (const auto &warnings : {config->warnings, ports.warnings, conflicts, *policy_warnings})
		for (const std::string &warning : warnings)
			out += text("warning: ", warning, '\n');
	return print(out);
}

int explain_configuration(const std::string &config_path, const ClusterFlags &flags)
{
	SystemFiles files;
	const auto page = read_explanation(files, config_path, flags, config_sections());
	return page ? print(*page) : refuse_with(page.error(), exit_config);
}

int set_up_host(const std::string &config_path, const SetupWish &wish)
{
	SystemFiles files;
	const auto done = read_setup_host(files).and_then([&](SetupHost host) {
		host.survey_conflicts = [](const Config &config) {
			return survey_host_conflicts(config, {true, true});
		};
		return set_up(files, config_path, wish, host, isatty(STDIN_FILENO) ? &std::cin : nullptr,
			      std::cout);
	});
	std::cout.flush();
	if (done)
		return print(login_advice(files, config_path));
	return refuse_with(done.error(),
			   done.error().kind == ErrorKind::invalid_argument ? exit_usage : exit_failed);
}

int change_pair(const std::string &config_path, const PairSetup &options, bool ends)
{
	SystemFiles files;
	const auto report = (ends ? end_pair : set_up_pair)(files, config_path, options, config_sections());
	if (report)
		return print(*report);
	return refuse_with(report.error(),
			   report.error().kind == ErrorKind::invalid_argument ? exit_usage : exit_failed);
}

int create_token(const std::string &config_path, const ClusterFlags &flags, const std::string &kid,
		 const std::string &data_plane_path)
{
	SystemFiles files;
	const auto config = read_config(files, config_path, flags, config_sections());
	if (!config)
		return refuse_with(config.error(), exit_config);
	const std::string path = token_path_of(*config);
	const WritingAsDaemon owner(*config);
	if (const auto added = add_bootstrap_token(files, path, kid, unix_ms(), data_plane_path); !added)
		return refuse_with(added.error(), exit_failed);
	if (!data_plane_path.empty())
		return print(text("created bootstrap token ", kid, " in ", path,
				  "\ncopy that file to every member, and only ", data_plane_path,
				  " to the data planes, both with mode 0600\n"));
	return print(text("created bootstrap token ", kid, " in ", path,
			  "\ncopy the file to every node with mode 0600; in a running cluster, then run "
			  "`neuwerkctl cluster token reseal`\n"));
}

int remove_token(const std::string &config_path, const ClusterFlags &flags, const std::string &kid)
{
	SystemFiles files;
	const auto config = read_config(files, config_path, flags, config_sections());
	if (!config)
		return refuse_with(config.error(), exit_config);
	const std::string path = token_path_of(*config);
	const WritingAsDaemon owner(*config);
	if (const auto removed = remove_bootstrap_token(files, path, kid); !removed)
		return refuse_with(removed.error(), exit_failed);
	return print(text("removed bootstrap token ", kid, " from ", path,
			  "\nthe other nodes accept it until you remove it there too\n"));
}

int reset_identity(const std::string &config_path, const ClusterFlags &flags)
{
	return change_files(
		config_path, flags, [](Files &files, const Config &config) -> Result<std::string> {
			const auto set_aside = forget_identity(files, config);
			if (!set_aside)
				return set_aside;
			const std::string records =
				set_aside->empty() ? "there were no records\n"
						   : text("its records are kept in ", *set_aside, '\n');
			const bool joins = config.cluster && !config.cluster->join_seeds.empty();
			return text("the node identity was reset; ", records, "the next start ",
				    joins ? "joins the cluster of its seeds as a new node\n"
					  : "begins with empty records as a new node\n");
		});
}

int take_over(const std::string &config_path, const ClusterFlags &flags, const std::string &choice)
{
	SystemFiles files;
	const auto config = read_config(files, config_path, flags, config_sections());
	if (!config)
		return refuse_with(config.error(), exit_config);
	const auto chosen = take_over_of(choice);
	if (!chosen)
		return refuse_with({ErrorKind::invalid_argument,
				    text("take-over: '", choice, "' is neither cluster nor mine")},
				   exit_usage);
	if (!config->cluster || config->cluster->join_seeds.empty())
		return print(text("nothing to choose: ", config_path, " does not set cluster.join_seed\n"));
	const WritingAsDaemon owner(*config);
	if (const auto written = choose_take_over(files, *config, *chosen); !written)
		return refuse_with(written.error(), exit_failed);
	return print(*chosen == TakeOver::cluster
			     ? "the next start of neuwerkd joins the cluster of its seeds and sets aside "
			       "this node's own records: systemctl restart neuwerkd\n"
			     : text("the next start of neuwerkd keeps this node's records and does not join "
				    "another cluster: systemctl restart neuwerkd\nthe other nodes join it "
				    "with cluster.join_seed ",
				    own_seed_of(*config->cluster),
				    "; those that have records need `neuwerkctl node take-over cluster`\n"));
}

int restore_records(const std::string &config_path, const ClusterFlags &flags, const Restoration &wanted)
{
	if (wanted.only_check) { // changes nothing: also beside a neuwerkd that runs
		SystemFiles files;
		std::optional<WritingAsDaemon> owner; // The check copies the records within their directory.
		if (const auto config = read_config(files, config_path, flags, config_sections()))
			owner.emplace(*config);
		return check_restoration(config_path, flags, config_sections(), wanted);
	}
	return change_files(config_path, flags, [&wanted](Files &files, const Config &config) {
		return restore(files, config, wanted, unix_ms());
	});
}

} // namespace neuwerk::daemon
