// neuwerk-dataplane: takes its privileges, its lock, its maps and its ports, gives the privileges up, and
// polls.
#include "base/accounts/accounts.h"
#include "base/error_codes.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/text.h"
#include "dataplane/maps/clear_flow_tags.h"
#include "dataplane/poller/data_ports.h"
#include "dataplane/poller/maps.h"
#include "dataplane/poller/neighbour_helper.h"
#include "dataplane/poller/netlink.h"
#include "dataplane/poller/next_hops.h"
#include "dataplane/poller/options.h"
#include "dataplane/poller/privileges.h"
#include "dataplane/poller/random_source.h"
#include "dataplane/poller/scheduling.h"
#include "dataplane/poller/service.h"
#include "dataplane/poller/sharing_service.h"
#include "dataplane/poller/sleep.h"
#include "dataplane/poller/subscribers.h"
#include "dataplane/poller/workers.h"

#include <fcntl.h>
#include <net/if.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <future>
#include <utility>

using namespace neuwerk;
using namespace neuwerk::dataplane;

namespace {

std::atomic<bool> stop_requested = false;
const Sleep *sleep_to_wake = nullptr;

void on_stop_signal(int)
{
	stop_requested = true;
	if (sleep_to_wake)
		sleep_to_wake->wake();
}

void catch_stop_signals()
{
	struct sigaction action {};
	action.sa_handler = on_stop_signal;
	sigaction(SIGTERM, &action, nullptr);
	sigaction(SIGINT, &action, nullptr);
	std::signal(SIGPIPE, SIG_IGN);
}

int exit_code_of(const Error &error)
{
	switch (error.kind) {
	case ErrorKind::forbidden:
		return exit_privilege;
	case ErrorKind::conflict:
		return exit_running;
	case ErrorKind::invalid_argument:
		return exit_config;
	default:
		return exit_failed;
	}
}

// Held until the process ends.
Result<Fd> take_lock(const std::string &run)
{
	const std::string path = run + "/dataplane.lock";
	const ActingAs owner(owner_of_directory(run));
	Fd lock(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
	if (!lock)
		return fail(ErrorKind::invalid_argument,
			    text("cannot open ", path, ": ", std::strerror(errno)));
	if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
		return fail(ErrorKind::conflict,
			    text("another neuwerk-dataplane runs: it holds ", path, ": stop it first"));
	return lock;
}

struct Interfaces {
	std::vector<std::string>
		names; // empty: the port is missing, neuwerkd starts another poller when it comes
	std::vector<std::uint32_t> indices;
};

// neuwerkd can write the config map, so only the command line can permit an interface.
Result<Interfaces> find_interfaces(const nw_config &config, std::span<const std::string> permitted)
{
	Interfaces found;
	for (std::uint8_t port = 0; port < std::min<std::uint8_t>(config.port_count, NW_PORT_LIMIT); port++) {
		std::uint32_t ifindex = config.port[port].ifindex;
		const auto has_index = [&](const std::string &each) {
			return if_nametoindex(each.c_str()) == ifindex;
		};
		if (!permitted.empty() && std::ranges::none_of(permitted, has_index))
			ifindex = 0;
		char name[IF_NAMESIZE] = {};
		found.names.emplace_back(if_indextoname(ifindex, name) ? name : "");
		found.indices.push_back(ifindex);
	}
	if (std::ranges::all_of(found.names, &std::string::empty))
		return fail(ErrorKind::unavailable,
			    "no data port is in this network namespace: see `ip link`");
	return found;
}

bool has_generic_port(const nw_config &config)
{
	return std::ranges::any_of(std::span(config.port, config.port_count),
				   [](const nw_port &port) { return port.flags & NW_PORT_GENERIC; });
}

// What the workers receive from. There may be more rings than workers.
struct Queues {
	std::vector<DataPorts> ports;
	std::vector<FrameRings> rings;
	bool has_rings; // beside `frames`
};

// The rings come first, because a standby can create them before its turn.
Result<Queues> open_queues(const Options &options, const Maps &maps, const Interfaces &interfaces,
			   const std::function<Result<>()> &await_turn)
{
	const nw_config &config = *maps.memory().config;
	Queues queues{.has_rings = has_generic_port(config)};
	for (std::uint32_t worker = 0, count = DataPorts::most_workers(options.core); worker < count;
	     worker++) {
		auto rings = FrameRings::open(maps.frames_fd(), queues.has_rings ? maps.frame_rings_fd() : -1,
					      worker);
		if (!rings)
			return std::unexpected(rings.error());
		queues.rings.push_back(std::move(*rings));
	}
	auto ports = DataPorts::start(interfaces.names, config, options.core, options.run, await_turn);
	if (!ports)
		return std::unexpected(ports.error());
	queues.ports = std::move(*ports);
	if (queues.ports.size() > queues.rings.size())
		return fail(ErrorKind::unavailable, "the poller got more cores during its start");
	return queues;
}

// Each worker waits for its queues, and the first one also for `fds`.
Result<std::vector<Sleep>> sleeps_of(const Queues &queues, std::vector<int> fds)
{
	std::vector<Sleep> sleeps;
	for (std::size_t worker = 0; worker < queues.ports.size(); worker++) {
		std::ranges::copy(queues.ports[worker].sockets(), std::back_inserter(fds));
		std::ranges::copy(queues.rings[worker].fds(), std::back_inserter(fds));
		auto sleep = Sleep::over(std::exchange(fds, {}));
		if (!sleep)
			return std::unexpected(sleep.error());
		sleeps.push_back(std::move(*sleep));
	}
	return sleeps;
}

// Runs a task in a new thread. That thread, and those that it starts, do not have the workers' priority.
auto without_priority(int niceness, auto task)
{
	return std::async(std::launch::async, [=] {
		restore_priority(niceness);
		return task();
	});
}

// Runs beside the workers, so that new flows do not wait for the start of gRPC. A failure stops the workers.
Result<Service> start_service(const std::string &socket, const ServiceSources &sources)
{
	auto service = Service::start(socket, sources);
	if (service)
		log::info(text("serving ", sources.interfaces.size(), " ports; took over ",
			       sources.tracker->status().adopted_flows, " flows"));
	else
		on_stop_signal(SIGTERM);
	return service;
}

// It runs as the owner of the runtime directory, which is the user of neuwerkd. It returns only after an
// error.
Result<> poll_until_stopped(const Options &options, Maps &maps, Queues &queues, Netlink &netlink,
			    const Interfaces &interfaces, Fd &lock)
{
	const Account owner = owner_of_directory(options.run);
	NW_TRY(become(owner, {CAP_SYS_NICE}));
	const nw_config &config = *maps.memory().config;
	// A standby has opened the maps while another poller let the table grow.
	if (!maps.memory().map_lines(config.flow_line_mask + 1))
		return fail(ErrorKind::unavailable, "a part of the flow table is missing");
	NextHopTable next_hops(maps.hops(), maps.ipv6_neighbours(), config, netlink);
	Subscribers subscribers;
	Tracker tracker(maps.memory(), next_hops, subscribers, RandomSource(), now_monotonic_ns());
	netlink.pump(next_hops); // The first packet needs the routing rules.
	SocketLink verdicts(options.run + "/" + std::string(verdict_socket_name));
	Inspector inspector(tracker, verdicts, options.run + "/tls-flows", now_monotonic_ns());
	if (auto watched = maps.watch_events(
		    [&](const nw_event &event) { tracker.on_event(event, now_monotonic_ns()); });
	    !watched)
		return watched;
	PacketTap tap(options.run, maps.memory(), tracker);
	const int niceness = raise_priority();
	if (auto dropped = drop_privileges(owner.needs_search); !dropped)
		return dropped;

	if (auto started = without_priority(niceness, [&] { return subscribers.start(); }).get(); !started)
		return started;
	std::vector<int> fds;
	for (const DataPorts &each : queues.ports)
		fds.insert(fds.end(), each.sockets().begin(), each.sockets().end());
	auto sleeps =
		sleeps_of(queues, {maps.events_fd(), verdicts.wake_fd(), netlink.fds()[0], netlink.fds()[1]});
	if (!sleeps)
		return std::unexpected(sleeps.error());
	Workers workers({maps, tracker, inspector, next_hops, netlink, subscribers, tap, config.port_count},
			queues.ports, queues.rings, queues.has_rings, *sleeps);
	SharingService sharing(workers);
	sleep_to_wake = &sleeps->front();
	const std::string socket = options.run + "/dataplane.sock";
	const ServiceSources sources{&config, &tracker,         &next_hops,    &subscribers,
				     fds,     interfaces.names, maps.memory(), &sharing};
	auto starting = without_priority(niceness, [&] { return start_service(socket, sources); });

	// neuwerkd has told the map that a port is another device now. Its socket ended with the old one, and
	// the library cannot open another in its place.
	netlink.on_lost_port([] {
		if (!stop_requested.exchange(true))
			log::info("a data port was recreated: another poller has to take over");
	});
	workers.run(stop_requested);
	clear_flow_tags(maps.memory().tags);

	auto service = starting.get();
	sleep_to_wake = nullptr;
	subscribers.stop();
	if (!service)
		return std::unexpected(service.error());
	service->stop();
	unlink(socket.c_str());
	// The next poller waits for the lock and then for the queues, but not for any destructor.
	lock.reset();
	_exit(exit_ok);
}

Result<> run(const Options &options)
{
	if (auto allowed = check_privileges(); !allowed)
		return allowed;
	Result<Fd> lock = options.is_standby ? Result<Fd>() : take_lock(options.run);
	std::function<Result<>()> await_turn;
	if (options.is_standby) {
		await_turn = [&, parent = getppid()] {
			// Only the parent continues it. A change of the file system user clears this setting.
			prctl(PR_SET_PDEATHSIG, SIGKILL);
			(void)std::raise(getppid() == parent ? SIGSTOP : SIGKILL);
			prctl(PR_SET_PDEATHSIG, 0);
			lock = take_lock(options.run);
			return lock.transform([](const Fd &) {});
		};
	}
	if (!lock)
		return std::unexpected(lock.error());
	raise_memory_lock_limit();
	// The thread of watch_ports() reads them until _exit(), so they are never unmapped.
	static auto maps = Maps::open(options.bpffs, options.run);
	if (!maps)
		return std::unexpected(maps.error());
	const auto interfaces = find_interfaces(*maps->memory().config, options.interfaces);
	if (!interfaces)
		return std::unexpected(interfaces.error());
	auto helper = start_neighbour_helper(interfaces->indices); // before any thread exists
	if (!helper)
		return std::unexpected(helper.error());
	auto queues = open_queues(options, *maps, *interfaces, await_turn);
	if (!queues)
		return std::unexpected(queues.error());
	auto netlink = Netlink::open(std::move(*helper));
	if (!netlink)
		return std::unexpected(netlink.error());
	return poll_until_stopped(options, *maps, *queues, **netlink, *interfaces, *lock);
}

} // namespace

int main(int argc, char **argv)
{
	int exit_code = exit_ok;
	const auto options = parse_options(argc, argv, exit_code);
	if (!options)
		return exit_code;
	log::open("neuwerk-dataplane", options->log_level);
	catch_stop_signals();
	const auto result = run(*options);
	if (!result) {
		log::error(result.error().what);
		exit_code = exit_code_of(result.error());
	}
	// Closing a port would take XDP's program along or complain that it cannot: the kernel closes the
	// sockets, and XDP goes on.
	_exit(exit_code);
}
