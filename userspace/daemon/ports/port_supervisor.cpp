// Schedules the reconciliation of the data ports, the gateway probe and the supervision of the poller.
#include "daemon/ports/port_supervisor.h"

#include "base/helper/helper.h"
#include "base/log.h"
#include "controller/host/gateway_probe.h"
#include "controller/host/host.h"
#include "controller/supervision/standing_poller.h"
#include "features/status/status.h"

#include <csignal>
#include <utility>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr auto supervise_period = 100ms; // SIGCHLD also reports the end of the poller.
constexpr auto gateway_period = 100ms;
constexpr auto flow_table_period = 100ms;
constexpr auto settings_period = 30s; // Netlink reports only some of the kernel settings.
constexpr auto route_pause = 250ms, settings_pause = 100ms;

// Applies the kernel settings to each new device, and adds the static SNAT address.
Result<> prepare_host(const Config &config, const Facts &now, const Facts &before)
{
	for (std::uint32_t i = 0; i < now.size() && i < before.size(); i++)
		if (now[i].index != 0 && now[i].index != before[i].index)
			NW_TRY(helper::call(helper::PreparePort{i}));
	return ensure_snat_address(config.dataplane, now);
}

// Runs after the programs are attached, when no further advertisement can arrive. `cleaned` holds the
// ifindex that each port had at its last cleaning. A network manager may add a removed default route again.
void clean_inside_routes(const DataplaneConfig &config, const Facts &facts,
			 std::array<std::uint32_t, NW_PORT_LIMIT> &cleaned)
{
	for (std::uint32_t i = 0; i < facts.size(); i++) {
		const DataPortState &port = facts[i];
		if (config.ports[i].side != NW_SIDE_INSIDE || port.index == 0)
			continue;
		const bool is_new = std::exchange(cleaned[i], port.index) != port.index;
		if (!is_new && !has_advertised_default_route(port))
			continue;
		if (const auto removed = helper::call(helper::RemoveAdvertisedRoutes{i}); !removed && is_new)
			log::warning(removed.error().what);
	}
}

void repair_host_settings()
{
	(void)helper::call(helper::RepairSettings{});
}

} // namespace

PortSupervisor::PortSupervisor(Context &context, PolicyComponent &policy, Status &status)
    : context_(context), config_(context.config.dataplane), controller_(policy.controller()), status_(status),
      reconciler_(reconciler_dependencies())
{
}

PortReconciler::Dependencies PortSupervisor::reconciler_dependencies()
{
	const auto prepare =
		[this, cleaned = std::array<std::uint32_t, NW_PORT_LIMIT>{}](const Facts &ports) mutable {
			clean_inside_routes(config_, ports, cleaned);
			return prepare_host(context_.config, ports, controller_.facts());
		};
	const auto renew_poller = [this] {
		if (config_.run_poller)
			context_.poller.supervisor.renew();
	};
	const auto announce = [](std::uint32_t interface_index, Address address) {
		kernel_arp_table().announce(interface_index, address);
	};
	return {.enforcer = context_.enforcer,
		.control = controller_,
		.read_port_states = [this] { return facts_of(config_); },
		.prepare_host = prepare,
		.renew_poller = renew_poller,
		.announce = announce};
}

Result<> PortSupervisor::start(Phase phase)
{
	if (phase != Phase::enforce || config_.ports.empty())
		return {};
	if (config_.run_poller)
		context_.poller.take_over([this](Duration time) { return context_.startup.wait(time); });
	return context_.startup.retry(
		"data ports", [this] { return start_watches().transform([this] { start_timers(); }); });
}

Result<> PortSupervisor::start_watches()
{
	EventLoop &loop = context_.loop;
	const auto reconcile = [this] { this->reconcile(); };
	NW_TRY(link_watch_.start(loop, HostWatch::links_and_addresses | RTMGRP_TC, {}, reconcile));
	NW_TRY(route_watch_.start(loop, HostWatch::routes | HostWatch::rules, route_pause, reconcile));
	return settings_watch_.start(loop, HostWatch::settings, settings_pause, repair_host_settings);
}

void PortSupervisor::reconcile()
{
	reconciler_.reconcile();
	choose_gateways();
}

// The egress status tells the watch which gateways to probe.
void PortSupervisor::choose_gateways()
{
	(void)egress_status(config_, controller_.facts(), probed_routes(), status_.monitor().gateways(),
			    context_.clock.now());
}

void PortSupervisor::start_timers()
{
	EventLoop &loop = context_.loop;
	loop.every(PortReconciler::period, [this] {
		if (reconciler_.tick())
			choose_gateways();
	});
	reconcile();
	loop.every(flow_table_period, [this] { context_.enforcer.tend_flow_table(); });
	loop.every(settings_period, repair_host_settings);
	loop.every(gateway_period,
		   [this] { status_.monitor().gateways().probe(probed_routes(), context_.clock.now()); });
	if (!config_.run_poller)
		return;
	const auto supervise = [this] { context_.poller.supervisor.tick(); };
	supervise();
	loop.on_signal(SIGCHLD, supervise);
	loop.every(supervise_period, supervise);
	watchdog_.start(HangDetector::check_period, [this] { check_poller(); });
}

void PortSupervisor::stop()
{
	watchdog_.stop();
}

// One thread answers, and others handle the packets. Either may hang alone.
void PortSupervisor::check_poller()
{
	const bool answers = status_.monitor().poller().status().has_value();
	(void)context_.loop.post([this, answers] {
		nw_slow_path *slow_path = context_.enforcer.shared_memory().slow_path;
		const std::uint32_t ticks = slow_path ? std::atomic_ref(slow_path->polled_ticks).load() : 0;
		const bool polls = std::exchange(polled_ticks_, ticks) != ticks;
		Supervisor &supervisor = context_.poller.supervisor;
		if (!hang_detector_.has_hung(answers && polls, supervisor.restart_count()))
			return;
		log::error(answers ? "the poller handles no packets: it is replaced"
				   : "the poller does not answer: it is replaced");
		supervisor.renew();
	});
}

} // namespace neuwerk::daemon
