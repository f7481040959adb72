// Puts the parts of neuwerkd together, starts them in order and takes them down in reverse.
//
//   no forwarding by the kernel → configuration → lock → the helper, and the change of user →
//   the poller, on what is pinned → settings of the host → lockout check → datapath → daemon.cpp
//
// Whatever fails before the datapath has touched no packet of this host. What fails later leaves in force
// what is pinned, and the poller; only a host that never had an appliance is given back.
#include "daemon/neuwerkd.h"

#include "base/error_codes.h"
#include "base/files.h"
#include "base/helper/helper.h"
#include "base/log.h"
#include "base/text.h"
#include "daemon/daemon.h"
#include "controller/host/address_conflicts.h"
#include "controller/host/host.h"
#include "controller/host/lockout.h"
#include "controller/recovery/restart_process.h"
#include "daemon/helper/helper_process.h"
#include "daemon/idle_enforcer.h"
#include "controller/supervision/notify.h"
#include "daemon/start_failures.h"
#include "controller/supervision/standing_poller.h"
#include "daemon/helper/daemon_files.h"
#include "features/balancer/loopback_addresses.h"
#include "features/geneve/geneve.h"
#include "features/service_plane/service_plane.h"
#include "proto/grpc_tuning.h"

#include <csignal>
#include <thread>

namespace neuwerk::daemon {

namespace {

// How long uninstall waits for the poller to end, in steps.
constexpr auto stop_step = std::chrono::milliseconds(100);
constexpr int stop_step_count = 100;
constexpr auto give_up_step = std::chrono::milliseconds(5);

struct Failure {
	StartStep step;
	Error error;
};

std::unexpected<Failure> failed(StartStep step, const Error &error)
{
	return std::unexpected(Failure{step, error});
}

// The exit code; the last line of the log says why.
int refuse_start(const Failure &failure)
{
	log::error(failure.error.what);
	return exit_code_of(failure.step, failure.error.kind);
}

// Reads the configuration, opens the log and takes the lock: what every verb of neuwerkd begins with.
struct Opening {
	Config config;
	Fd lock;
};
std::expected<Opening, Failure> open_parts(const std::string &config_path, const ClusterFlags &flags)
{
	log::open("neuwerkd", log::Level::info);
	tune_grpc();
	SystemFiles files;
	auto config = read_config(files, config_path, flags, config_sections());
	if (!config)
		return failed(StartStep::configuration, config.error());
	log::open("neuwerkd", config->log_level);
	for (const std::string &warning : config->warnings)
		log::warning(warning);
	for (const std::string *directory : {&config->paths.run, &config->paths.state})
		if (const auto made = make_directories(*directory); !made)
			return failed(StartStep::host, made.error());
	auto lock = lock_instance(config->paths.run + "/neuwerkd.lock");
	if (!lock)
		return failed(StartStep::lock, lock.error());
	return Opening{std::move(*config), std::move(*lock)};
}

// Whatever is wrong with the configuration: what was a router must not forward past us because of a typing
// error. Whoever lacks the privilege is told when XDP is to be attached.
void stop_forwarding()
{
	if (const auto closed = close_forwarding(); !closed && closed.error().kind != ErrorKind::forbidden)
		log::warning(text("only net.ipv4.ip_forward keeps the kernel from forwarding: ",
				  closed.error().what));
}

// Everything that a start changed, after the programs are gone; forwarding last. Whether there was anything.
Result<bool> give_host_back(const Config &config)
{
	DaemonFiles files(owner_of_directory(config.paths.state));
	HostBefore before(files, config.paths.state, has_served(config));
	const auto facts = facts_of(config.dataplane);
	if (!facts)
		return std::unexpected(facts.error());
	if (const auto removed = remove_snat_address(config.dataplane, *facts, before); !removed)
		return std::unexpected(removed.error());
	if (const auto removed = set_loopback_addresses({}, *facts, before); !removed)
		return std::unexpected(removed.error());
	LockoutGuard(files, config.paths.state, true).forget();
	restore_nic_settings(before);
	const auto restored = before.restore();
	if (!restored)
		return restored;
	const auto opened = open_forwarding();
	if (!opened)
		return opened;
	return *restored || *opened;
}

// The very first start of a host leaves nothing behind when it fails.
void give_up(Supervisor &supervisor)
{
	supervisor.stop();
	for (; !supervisor.stopped(); supervisor.tick())
		std::this_thread::sleep_for(give_up_step);
	(void)helper::call(helper::UndoFirstStart{});
}

// Lives until a signal ends it, or until what only a person can mend does.
Result<> live(const std::string &config_path, const Config &config, std::unique_ptr<Enforcer> enforcer,
	      StandingPoller &poller, Notify &notify)
{
	return Daemon(config_path, config, *enforcer, poller, notify).run();
}

// Nothing of the host is touched.
std::expected<void, Failure> live_without_ports(const std::string &config_path, const Config &config,
						StandingPoller &poller, Notify &notify)
{
	if (const auto checked = helper::call(helper::PrepareHost{}); !checked)
		return failed(StartStep::configuration, checked.error());
	const auto lived = live(config_path, config, std::make_unique<IdleEnforcer>(), poller, notify);
	return lived ? std::expected<void, Failure>() : failed(StartStep::records, lived.error());
}

// Whether the host is surely no appliance: not by this configuration, and not by an earlier one.
bool leaves_host_alone(const std::string &config_path, const ClusterFlags &flags)
{
	SystemFiles files;
	const auto config = read_config(files, config_path, flags, config_sections());
	return config && config->dataplane.ports.empty() && !files.read(config->paths.state + "/data-ports");
}

// Afterwards this process has no privileges, and sends its requests to `helper`.
std::expected<Opening, Failure> open_with_helper(const ConfigSource &source,
						 std::optional<HelperProcess> &helper)
{
	if (auto restarted = take_restart_state()) {
		if (restarted->is_helper)
			resume_helper(source, std::move(restarted->socket));
		helper.emplace(std::move(restarted->socket));
		return open_parts(source.path, source.flags);
	}
	if (!leaves_host_alone(source.path, source.flags))
		stop_forwarding();
	if (const auto able = check_may_leave_root(); !able)
		return failed(StartStep::host, able.error());
	auto opening = NW_TRY(open_parts(source.path, source.flags));
	auto socket = fork_helper(source, opening.config);
	if (!socket)
		return failed(StartStep::host, socket.error());
	helper.emplace(std::move(*socket));
	return opening;
}

std::expected<void, Failure> start_and_live(const std::string &config_path, const Config &config,
					    Notify &notify)
{
	SystemFiles files;
	const SystemClock clock;
	const auto facts = facts_of(config.dataplane);
	if (!facts)
		return failed(StartStep::host, facts.error());
	const AddressConflicts conflicts = address_conflicts(config.dataplane, *facts);
	if (!conflicts.error.empty())
		return failed(StartStep::configuration, {ErrorKind::invalid_argument, conflicts.error});
	if (!conflicts.warning.empty())
		log::warning(conflicts.warning);
	StandingPoller poller(files, clock, config, *facts);
	if (config.dataplane.ports.empty())
		return live_without_ports(config_path, config, poller, notify);
	if (config.dataplane.run_poller)
		poller.begin();
	const bool is_first = !has_served(config);
	if (const auto changed = helper::call(helper::PrepareHost{}); !changed)
		return failed(StartStep::host, changed.error());
	if (const auto safe = helper::call(helper::CheckLockout{}); !safe)
		return failed(StartStep::lockout, safe.error());
	auto corridor = helper::call(helper::OpenDatapath{}).and_then([&] {
		return dataplane::Corridor::open(datapath_spec_of(config));
	});
	if (!corridor)
		return failed(StartStep::corridor, corridor.error());
	const bool had_policy = !is_first || corridor->generation() != 0;
	const auto lived = live(config_path, config,
				std::make_unique<dataplane::Corridor>(std::move(*corridor)), poller, notify);
	if (lived)
		return {};
	if (!had_policy)
		give_up(poller.supervisor);
	return failed(StartStep::records, lived.error());
}

} // namespace

int run(const std::string &config_path, const ClusterFlags &flags)
{
	Notify notify = Notify::from_environment();
	log::open("neuwerkd", log::Level::info);
	std::optional<HelperProcess> helper;
	const auto opening = open_with_helper({config_path, flags, config_sections()}, helper);
	const auto lived = opening ? start_and_live(config_path, opening->config, notify)
				   : std::unexpected(opening.error());
	if (lived)
		return exit_ok;
	const Error &error = lived.error().error;
	const bool is_tried_again = may_pass(exit_code_of(lived.error().step, error.kind));
	notify.status(text(is_tried_again ? "tried again: " : "action required: ", error.what));
	return refuse_start(lived.error());
}

int uninstall(const std::string &config_path, const ClusterFlags &flags)
{
	const auto refuse = [](const Error &error) { return refuse_start({StartStep::host, error}); };
	const auto opening = open_parts(config_path, flags);
	if (!opening)
		return refuse_start(opening.error());
	const Config &config = opening->config;

	PollerProcess process = poller_of(config);
	for (int i = 0; i < stop_step_count && process.lock_is_held(); i++) {
		if (const auto pid = process.holder()) // A poller that is still starting has none yet.
			process.signal(*pid, SIGTERM);
		std::this_thread::sleep_for(stop_step);
	}
	if (process.lock_is_held())
		return refuse({ErrorKind::unavailable,
			       "the poller is still running: stop neuwerk-dataplane first"});
	if (const auto stopped = uninstall_service_plane(config); !stopped)
		return refuse(stopped.error());
	if (const auto removed = uninstall_geneve(config); !removed)
		return refuse(removed.error());
	const auto removed = dataplane::Corridor::uninstall(config.paths.bpffs);
	if (!removed && removed.error().kind != ErrorKind::not_found)
		return refuse(removed.error());
	// Also after a reboot, or a start that never attached anything.
	const auto had_any = give_host_back(config);
	if (!had_any)
		return refuse(had_any.error());
	if (!removed && !*had_any)
		return refuse(removed.error());
	log::info(text("uninstalled: no program is attached and nothing is pinned in ", config.paths.bpffs));
	return exit_ok;
}

} // namespace neuwerk::daemon
