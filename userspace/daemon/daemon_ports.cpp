// The data ports while neuwerkd serves: what changes about them is put in force, and their poller kept
// running.
#include "daemon/daemon.h"

#include "base/log.h"
#include "daemon/port_keeper.h"
#include "daemon/host/gateway_probe.h"
#include "daemon/host/host.h"
#include "daemon/host/packet_way.h"

#include <array>
#include <csignal>
#include <memory>
#include <utility>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

// How often the gateway is thought of, whoever asks for /ready.
constexpr auto gateway_period = 150ms;
constexpr auto flow_table_period = 100ms;
constexpr auto routing_rule_period = 5s; // Another program may delete the rules that block forwarding.

// What the host has for the ports beside XDP: settings of each new device, and the static SNAT address.
Result<> prepare_host(const Config &config, Files &files, const Facts &now, const Facts &before)
{
	for (std::size_t i = 0; i < now.size() && i < before.size(); i++) {
		if (now[i].index == 0 || now[i].index == before[i].index)
			continue;
		HostBefore host(files, config.paths.state, has_served(config));
		if (auto changed = change_port_settings(host, now[i].interface); !changed)
			return changed;
		if (auto changed = ignore_client_routers(host, config.dataplane.ports[i]); !changed)
			return changed;
	}
	return ensure_snat_address(config.dataplane, now);
}

// Runs after the programs are attached, when no further advertisement can arrive. `cleaned` holds the
// ifindex that each port had at its last cleaning. A network manager may add a removed default route again.
void clean_inside_routes(const DataplaneConfig &config, const Facts &facts,
			 std::array<std::uint32_t, NW_PORT_LIMIT> &cleaned)
{
	for (std::size_t i = 0; i < facts.size(); i++) {
		const PortFacts &port = facts[i];
		if (config.ports[i].side != NW_SIDE_INSIDE || port.index == 0)
			continue;
		const bool is_new = std::exchange(cleaned[i], port.index) != port.index;
		if (!is_new && !has_advertised_default_route(port))
			continue;
		if (const auto removed = remove_advertised_routes(port); !removed && is_new)
			log::warning(removed.error().what);
	}
}

} // namespace

// Before the records: a member whose peers are away may wait long for them, and packets do not.
Result<> Daemon::connect_corridor()
{
	auto watch = AddressWatch::open();
	if (!watch)
		return tl::unexpected(watch.error());
	watch_.emplace(std::move(*watch));
	auto ports = std::make_shared<PortKeeper>(PortKeeper::Parts{
		.enforcer = *enforcer_,
		.control = control_,
		.read_facts = [this] { return facts_of(config_.dataplane); },
		.prepare_host =
			[this,
			 cleaned = std::array<std::uint32_t, NW_PORT_LIMIT>{}](const Facts &facts) mutable {
				clean_inside_routes(config_.dataplane, facts, cleaned);
				return prepare_host(config_, files_, facts, control_.facts());
			},
		.renew_poller =
			[this] {
				if (config_.dataplane.run_poller)
					supervisor_.renew();
			},
		.announce = [](std::uint32_t interface_index,
			       Address address) { kernel_arp_table().announce(interface_index, address); }});
	const auto reconcile = [this, ports] {
		watch_->drain();
		ports->reconcile();
	};
	loop_.on_readable(watch_->fd(), reconcile);
	loop_.every(PortKeeper::period, reconcile);
	reconcile(); // what changed since the start read it
	loop_.every(flow_table_period, [this] { enforcer_->tend_flow_table(); });
	loop_.every(routing_rule_period, [] { (void)close_forwarding(); }); // The start has logged a failure.
	loop_.every(gateway_period, [this] {
		(void)way_out(config_.dataplane, control_.facts(), probed_routes(), node_.gateways(),
			      clock_.now());
	});
	if (config_.dataplane.run_poller) {
		supervisor_.tick();
		loop_.on_signal(SIGCHLD, [this] { supervise(); });
		loop_.every(supervise_period, [this] { supervise(); });
	}
	return {};
}

void Daemon::supervise()
{
	supervisor_.tick();
}

} // namespace neuwerk::daemon
