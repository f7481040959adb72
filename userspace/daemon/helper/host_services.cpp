// Answers the requests that change kernel settings, addresses, routes and attached programs.
#include "daemon/helper/services.h"

#include "base/log.h"
#include "base/netlink/tables.h"
#include "base/text.h"
#include "controller/config/balancer_addresses.h"
#include "controller/host/arp_table.h"
#include "controller/host/floating_addresses.h"
#include "controller/host/lockout.h"
#include "controller/host/netlink.h"
#include "controller/host/routes.h"
#include "daemon/helper/ownership.h"
#include "features/balancer/loopback_addresses.h"
#include "features/blocklist/neighbours.h"
#include "features/geneve/geneve.h"
#include "features/geneve/geneve_config.h"
#include "features/pair/keepalived_config.h"
#include "features/pair/pair_config.h"
#include "features/pair/public_source.h"
#include "features/service_plane/proxy_config.h"
#include "features/service_plane/proxy_launch.h"

#include <algorithm>
#include <filesystem>

namespace neuwerk::daemon {

namespace {

void warn_of(const Result<> &outcome)
{
	if (!outcome)
		log::warning(outcome.error().what);
}

// A failure here does not stop the start, because the daemon repeats these steps.
void prepare_ports(const Config &config, const Facts &facts, bool had_served, HostBefore &before)
{
	warn_of(prepare_geneve(config));
	for (const dataplane::PortSpec &port : config.dataplane.ports)
		warn_of(change_port_settings(before, port.interface));
	for (const dataplane::PortSpec &port : config.dataplane.ports)
		warn_of(ignore_client_routers(before, port));
	warn_of(remove_stale_snat_addresses(config.dataplane, facts, before));
	remember_snat_address(config.dataplane, facts, had_served, before);
	warn_of(ensure_snat_address(config.dataplane, facts));
}

} // namespace

dataplane::CorridorSpec datapath_spec_of(const Config &config)
{
	return {.bpffs = config.paths.bpffs,
		.ports = config.dataplane.ports,
		.sizes = config.dataplane.sizes,
		.forwards_ipv6 = config.dataplane.ipv6,
		.starts_quickly = config.dataplane.starts_quickly};
}

Result<> HelperServices::require_ports() const
{
	return config_.dataplane.ports.empty() ? refuse_request("to change a host without data ports")
					       : Result<>();
}

bool HelperServices::is_data_port(std::uint32_t ifindex) const
{
	return ifindex != 0 &&
	       std::ranges::any_of(config_.dataplane.ports, [&](const dataplane::PortSpec &port) {
		       return netlink::ifindex_of(port.interface) == ifindex;
	       });
}

Result<> HelperServices::answer(const helper::PrepareHost &)
{
	const std::scoped_lock lock(host_mutex_);
	if (HostBefore before(files_, config_.paths.state, had_served_); !config_.dataplane.ports.empty())
		return change_settings(before);
	if (std::error_code unused; std::filesystem::exists(config_.paths.bpffs + "/config", unused))
		return fail(ErrorKind::invalid_argument,
			    text("dataplane.ports: missing, but the program pinned in ", config_.paths.bpffs,
				 " would keep enforcing an old policy: list the ports, or run `neuwerkd "
				 "uninstall`"));
	return {};
}

Result<> HelperServices::answer(const helper::CheckLockout &)
{
	const std::scoped_lock lock(host_mutex_);
	const auto host =
		view_host(files_, own_ports_of(HostBefore(files_, config_.paths.state, had_served_)));
	if (host)
		return LockoutGuard(files_, config_.paths.state, had_served_).ask(config_, *host, program_of);
	log::warning(text("cannot check whether starting cuts off access to this host: ", host.error().what));
	return {};
}

Result<> HelperServices::answer(const helper::OpenDatapath &)
{
	NW_TRY(require_ports());
	std::unique_lock lock(host_mutex_);
	if (std::exchange(is_datapath_claimed_, true))
		return refuse_request("to open the datapath again");
	HostBefore before(files_, config_.paths.state, had_served_);
	prepare_ports(config_, NW_TRY(facts_of(config_.dataplane)), had_served_, before);
	lock.unlock();
	dataplane::CorridorSpec spec = datapath_spec_of(config_);
	spec.remember = [this](const dataplane::NicSetting &old) {
		const std::scoped_lock writing(host_mutex_);
		HostBefore record(files_, config_.paths.state, true);
		remember_nic_setting(record, old);
	};
	loader_ = NW_TRY(dataplane::Loader::open(spec)).release();
	LockoutGuard(files_, config_.paths.state, had_served_).remember(config_.dataplane);
	return share_maps(config_.paths.bpffs, account_);
}

Result<> HelperServices::answer(const helper::UndoFirstStart &)
{
	NW_TRY(require_ports());
	if (had_served_)
		return refuse_request("to uninstall a node that has served");
	(void)answer(helper::RemoveSteering{});
	const std::scoped_lock lock(host_mutex_);
	(void)uninstall_geneve(config_);
	return dataplane::Corridor::uninstall(config_.paths.bpffs);
}

Result<> HelperServices::answer(const helper::RepairSettings &)
{
	NW_TRY(require_ports());
	const std::scoped_lock lock(host_mutex_);
	HostBefore before(files_, config_.paths.state, true);
	repair_settings(before, config_.dataplane);
	return {};
}

Result<> HelperServices::answer(const helper::PreparePort &request)
{
	if (request.port >= config_.dataplane.ports.size())
		return refuse_request("a foreign interface");
	const dataplane::PortSpec &port = config_.dataplane.ports[request.port];
	const std::scoped_lock lock(host_mutex_);
	HostBefore before(files_, config_.paths.state, has_served(config_));
	NW_TRY(change_port_settings(before, port.interface));
	return ignore_client_routers(before, port);
}

Result<> HelperServices::answer(const helper::RemoveAdvertisedRoutes &request) const
{
	const auto &ports = config_.dataplane.ports;
	if (request.port >= ports.size() || ports[request.port].side != NW_SIDE_INSIDE)
		return refuse_request("a foreign interface");
	const DataPortState port = NW_TRY(read_port_states({ports[request.port].interface})).front();
	return port.index == 0 ? Result<>() : remove_advertised_routes(port);
}

Result<> HelperServices::answer(const helper::RepairRoutingRules &) const
{
	return require_ports().and_then(repair_routing_rules);
}

Result<> HelperServices::answer(const helper::CloseForwarding &) const
{
	return require_ports().and_then(close_forwarding);
}

Result<> HelperServices::answer(const helper::AskNeighbour &request) const
{
	using enum helper::NeighbourAction;
	const auto &[action, ifindex, address] = request;
	if (!is_data_port(ifindex))
		return refuse_request("a foreign interface");
	if (action == probe || action == broadcast)
		kernel_arp_table().ask(ifindex, address, action == broadcast);
	else if (action == announce)
		kernel_arp_table().announce(ifindex, address);
	else if (action == keep_resolved)
		kernel_routes().keep_resolved(ifindex, address);
	else
		solicit_neighbour(ifindex, address);
	return {};
}

Result<> HelperServices::answer(const helper::ChangeAddress &request) const
{
	const auto &[ifindex, address, is_wanted] = request;
	const bool is_marker =
		config_.of<PairConfig>().node != 0 && (address == master_marker || address == active_marker);
	if (is_marker ? ifindex != netlink::loopback_ifindex : !is_data_port(ifindex))
		return refuse_request("a foreign interface");
	if (!is_marker && !std::ranges::contains(all_floating_addresses(config_), address) &&
	    !std::ranges::contains(permanent_external_addresses(config_.dataplane), address))
		return refuse_request("a foreign address");
	return (is_wanted ? add_host_address : remove_host_address)(ifindex, address,
								    FloatingAddress{address}.prefix_length());
}

Result<> HelperServices::answer(const helper::KeepBalancerAddresses &)
{
	NW_TRY(require_ports());
	const std::scoped_lock lock(host_mutex_);
	HostBefore before(files_, config_.paths.state, true);
	return set_loopback_addresses(config_.of<BalancerAddresses>().all,
				      NW_TRY(facts_of(config_.dataplane)), before);
}

Result<> HelperServices::answer(const helper::RoutePublicSource &request) const
{
	NW_TRY(require_ports());
	if (!request.is_wanted)
		return PublicSource().update({}, {});
	const Facts ports = NW_TRY(facts_of(config_.dataplane));
	return PublicSource().update(floating_addresses(config_, ports), ports);
}

Result<> HelperServices::answer(const helper::SetUpTunnel &)
{
	const auto &tunnel = config_.of<GeneveConfig>();
	if (!tunnel.is_on())
		return refuse_request("a tunnel that is not configured");
	const std::scoped_lock lock(host_mutex_);
	if (!tunnel_programs_)
		tunnel_programs_.emplace(config_.paths.bpffs, tunnel.flow_count);
	const Result<> outcome = set_up_geneve(config_, files_, *tunnel_programs_);
	return share_maps(config_.paths.bpffs, account_).and_then([&] { return outcome; });
}

Result<> HelperServices::answer(const helper::InstallSteering &)
{
	NW_TRY(require_ports());
	const auto &proxy = config_.of<ProxyConfig>();
	const std::scoped_lock lock(steering_mutex_);
	if (!steering_)
		steering_ = NW_TRY(steering::Steering::open(config_.paths.bpffs, proxy.http_ports,
							    proxy.answers_forbidden));
	NW_TRY(steering_->install(steered_ports_of(config_)));
	NW_TRY(share_maps(config_.paths.bpffs, account_));
	return repair_routing_rules(); // Other rules may precede the new ones.
}

Result<> HelperServices::answer(const helper::RemoveSteering &)
{
	NW_TRY(require_ports());
	const std::scoped_lock lock(steering_mutex_);
	return steering::uninstall(config_.paths.bpffs);
}

Result<> HelperServices::answer(const helper::LimitTimeWait &)
{
	NW_TRY(require_ports());
	const std::scoped_lock lock(host_mutex_);
	limit_time_wait(config_, files_);
	return {};
}

} // namespace neuwerk::daemon
