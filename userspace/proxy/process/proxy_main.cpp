// Starts neuwerk-proxy: it opens its maps and sockets as root, gives up all privileges, and serves.
#include "base/accounts/accounts.h"
#include "base/error_codes.h"
#include "base/files.h"
#include "base/log.h"
#include "base/text.h"
#include "dataplane/flow_lines.h"
#include "dataplane/maps/maps.h"
#include "proxy/live_policy/live_policy.h"
#include "proxy/verdicts/verdicts.h"
#include "proxy/flows.h"
#include "proxy/process/confinement.h"
#include "proxy/process/control_server.h"
#include "proxy/process/held_syns.h"
#include "proxy/process/marked_sockets.h"
#include "proxy/process/snat_flows.h"
#include "proxy/process/uplink_watch.h"
#include "proxy/steering/listeners.h"
#include "policy/sets/tables/set_file.h"

#include <CLI/CLI.hpp>
#include <fcntl.h>
#include <sys/file.h>

#include <csignal>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::proxy;

namespace {

constexpr auto record_delivery_time = std::chrono::milliseconds(500); // before the process ends

struct Options {
	std::string bpffs = "/sys/fs/bpf/neuwerk", run = "/run/neuwerk", log_level = "info";
	std::string upstream_ca, tag;
	unsigned threads = 1;
	bool holds_syns = false, keeps_client_address = false;
	std::uint16_t port = 0, first_source_port = 0, source_port_count = 0;
	std::vector<std::string> interfaces;
};

void describe(CLI::App &app, Options &options)
{
	app.add_option("--bpffs", options.bpffs, "directory of the pinned maps")->capture_default_str();
	app.add_option("--run", options.run, "directory for the lock file and sockets")
		->capture_default_str();
	app.add_option("--log-level", options.log_level, "debug, info, warning or error")
		->capture_default_str();
	app.add_option("--threads", options.threads, "threads that serve connections")
		->check(CLI::Range(1, 1024));
	app.add_option("--upstream-ca", options.upstream_ca, "PEM file of further CAs that servers may use");
	app.add_option("--port", options.port, "explicit proxy port");
	app.add_option("--interface", options.interfaces, "interface that has the explicit port; repeatable");
	app.add_option("--first-source-port", options.first_source_port, "first port for IPv4 connections");
	app.add_option("--source-ports", options.source_port_count,
		       "number of these ports; 0: the kernel chooses");
	app.add_flag("--hold-syns", options.holds_syns, "accept a client only after its server has accepted");
	app.add_flag("--keep-client-address", options.keeps_client_address,
		     "under any_resolver, connect from the client's address where there is no SNAT");
	app.add_option("--tag", options.tag, "text by which neuwerkd recognises this process");
}

// The process ends at once if a step of the start fails.
template <typename Value>
Value required(Result<Value> result)
{
	if (!result) {
		log::error(result.error().what);
		_exit(result.error().kind == ErrorKind::forbidden  ? exit_privilege
		      : result.error().kind == ErrorKind::conflict ? exit_running
								   : exit_failed);
	}
	if constexpr (!std::is_void_v<Value>)
		return std::move(*result);
}

Result<Fd> take_lock(const std::string &path)
{
	Fd lock(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
	if (!lock)
		return std::unexpected(system_error("open", path, errno));
	if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
		return fail(ErrorKind::conflict, text("another neuwerk-proxy is running: it holds ", path));
	return lock;
}

// The mapping is read-only, and no descriptor of the map stays open.
template <typename Value>
std::span<const Value> map_for_reading(const std::string &path, std::vector<dataplane::Map> &owner)
{
	return owner
		.emplace_back(required(dataplane::Map::open(path, sizeof(Value), dataplane::Access::read)))
		.template elements<Value>();
}

dataplane::DataplaneMemory open_memory(const std::string &bpffs, std::vector<dataplane::Map> &owner,
				       sets::SetTables sets)
{
	return {.config = map_for_reading<nw_config>(bpffs + "/config", owner).data(),
		.active = map_for_reading<nw_policy_active>(bpffs + "/policy_active", owner).data(),
		.nodes = map_for_reading<nw_policy_node>(bpffs + "/policy_nodes", owner),
		.decisions = map_for_reading<nw_decision>(bpffs + "/policy_decisions", owner),
		.grants = map_for_reading<__u64>(bpffs + "/grants", owner),
		.sets = sets,
		.gateways = map_for_reading<nw_gateway_policy>(bpffs + "/gateway_policy", owner),
		.nat = map_for_reading<nw_nat_config>(bpffs + "/nat_config", owner).data()};
}

// SNAT never uses the host's own ports, so a proxy on those needs no flow table.
SnatFlows open_snat_flows(const Options &options, const nw_config &config, std::vector<dataplane::Map> &owner)
{
	SnatFlows::Segments segments;
	for (std::size_t count = 0; options.source_port_count != 0 && count >> config.flow_bits_made == 0;
	     count += segments.back().size())
		segments.push_back(map_for_reading<nw_flow_line>(
			text(options.bpffs, '/', dataplane::segment_name(segments.size())), owner));
	return {config, std::move(segments), options.first_source_port, options.source_port_count};
}

std::vector<Fd> listen_explicitly(const Options &options)
{
	std::vector<Fd> all;
	for (const std::string &interface : options.interfaces)
		std::ranges::move(required(steering::listen_on_device(interface, options.port)),
				  std::back_inserter(all));
	return all;
}

// A connection needs two descriptors. The fair shares must apply before those run out.
Settings settings_of(const Options &options, std::vector<std::string> upstream_ca, const SnatFlows &snat,
		     const ClientRoutes &routes, MarkedSockets &marked)
{
	constexpr std::size_t other_descriptor_count = 512; // for probes, listeners and threads
	Settings settings{.upstream_ca_pem = std::move(upstream_ca),
			  .first_source_port = options.first_source_port,
			  .source_port_count = options.source_port_count,
			  .kernel_port_count = NW_HOST_PORT_COUNT,
			  .is_used_by_snat = std::bind_front(&SnatFlows::holds, &snat),
			  .open_marked_socket = std::bind_front(&MarkedSockets::open, &marked),
			  .keeps_client_address = options.keeps_client_address,
			  .is_internal = std::bind_front(&ClientRoutes::is_internal, &routes)};
	const auto descriptors = static_cast<std::size_t>(sysconf(_SC_OPEN_MAX));
	const std::size_t usable = descriptors - std::min(descriptors / 2, other_descriptor_count);
	settings.connection_limit_count = std::min(settings.connection_limit_count, usable / 2);
	return settings;
}

// The backlog feeds the log export, and the outbox everything else.
void report_throttled(Flows &flows, dataplane::Backlog &backlog, Outbox &outbox)
{
	v1::EventBatch batch;
	for (const nw_event &event : flows.update_usage())
		dataplane::append(batch, {event});
	backlog.add(batch);
	dataplane::unpack(batch, dataplane::FlowEvents::each,
			  [&](v1::Event event, std::uint64_t) { outbox.add(std::move(event)); });
}

[[noreturn]] void shut_down(Flows &flows, dataplane::Backlog &backlog)
{
	flows.report_shutdown();
	backlog.close();
	std::this_thread::sleep_for(flows.client_count() != 0 ? record_delivery_time
							      : dataplane::event_batch_period);
	_exit(exit_ok); // The kernel resets the open connections.
}

[[noreturn]] void serve(const Options &options, const sigset_t &stop_signals)
{
	required(prepare_confinement());
	MarkedSockets marked(required(MarkedSockets::start_helper()));
	const auto as_owner = [owner = owner_of_directory(options.run)](const auto &task) {
		const ActingAs acting(owner);
		return task();
	};
	const Fd lock = required(as_owner([&] { return take_lock(options.run + "/proxy.lock"); }));
	std::vector<std::string> upstream_ca;
	if (!options.upstream_ca.empty())
		upstream_ca.push_back(required(SystemFiles().read(options.upstream_ca)));
	std::vector<dataplane::Map> maps;
	const sets::SetFile set_file = as_owner([&] { return sets::SetFile::open_for_reading(options.run); });
	const dataplane::DataplaneMemory memory = open_memory(options.bpffs, maps, set_file.tables());
	inspection::LivePolicy policy(memory, inspection::TrustAnchors::of_system(upstream_ca));
	ClientRoutes routes(memory);
	SnatFlows snat = open_snat_flows(options, *memory.config, maps);
	const SystemClock clock;
	Outbox outbox(clock, set_file.tables());
	dataplane::Backlog backlog(dataplane::event_batch_period);
	const auto select = std::bind_front(&inspection::LivePolicy::select, &policy);
	Engine engine({.select = select,
		       .generation = [&] { return policy.generation(); },
		       .report = std::bind_front(&Outbox::report, &outbox),
		       .resolve = std::bind_front(&Outbox::resolve, &outbox),
		       .sets_version = [&] { return policy.sets_version(); },
		       .egress_of = std::bind_front(&ClientRoutes::egress_of, &routes),
		       .limits = [&] { return memory.nat ? memory.nat->limits : nw_admission_limits{}; },
		       .record = [&](const FlowRecord &flow) { add_flow_event(backlog, flow); },
		       .log = std::bind_front(&Outbox::log, &outbox)},
		      options.threads);
	std::vector<Fd> listeners =
		required(steering::listen_transparently(options.bpffs, NW_LISTENER_PROXY));
	const auto syns = options.holds_syns ? required(hold_syns(listeners)) : nullptr;
	ControlServer control({.engine = engine,
			       .outbox = outbox,
			       .backlog = backlog,
			       .tag = options.tag,
			       .settings = settings_of(options, upstream_ca, snat, routes, marked),
			       .transparent_listeners = std::move(listeners),
			       .explicit_listeners = listen_explicitly(options),
			       .syns = syns,
			       .on_upstream_ca = [&](auto pem) {
				       policy.set_anchors(inspection::TrustAnchors::of_system(pem));
			       }});
	required(as_owner([&] { return control.listen(options.run + "/proxy.sock"); }));
	Fd verdict_socket =
		required(as_owner([&] { return inspection::VerdictServer::listen(options.run); }));
	UplinkWatch uplinks = required(UplinkWatch::open());
	required(leave_root());
	const auto probe = [&](const inspection::Connection &connection, Engine::Probed done) {
		control.await_settings(); // They name the outside port, the source and the forbidden
					  // addresses.
		engine.probe(connection, std::move(done));
	};
	const inspection::VerdictServer verdicts(std::move(verdict_socket), {select, probe});
	control.enable();
	// Without its helper the proxy ends, and neuwerkd starts another.
	for (const timespec period{1, 0};
	     sigtimedwait(&stop_signals, nullptr, &period) < 0 && !marked.has_lost_helper();) {
		outbox.expire_queries();
		snat.forget_ended();
		uplinks.check(engine.flows(), routes);
		report_throttled(engine.flows(), backlog, outbox);
	}
	shut_down(engine.flows(), backlog);
}

} // namespace

int main(int argc, char **argv)
try {
	Options options;
	CLI::App app("The Neuwerk proxy. It applies TLS and HTTP rules, and neuwerkd starts it.",
		     "neuwerk-proxy");
	describe(app, options);
	try {
		app.parse(argc, argv);
	} catch (const CLI::ParseError &error) {
		return app.exit(error) == 0 ? exit_ok : exit_usage;
	}
	log::open("neuwerk-proxy", required(log::parse_level(options.log_level)));
	(void)std::signal(SIGPIPE, SIG_IGN);
	sigset_t stop_signals;
	sigemptyset(&stop_signals);
	sigaddset(&stop_signals, SIGTERM);
	sigaddset(&stop_signals, SIGINT);
	pthread_sigmask(SIG_BLOCK, &stop_signals, nullptr);
	serve(options, stop_signals);
} catch (const std::exception &error) {
	log::error(error.what());
	return exit_failed;
}
