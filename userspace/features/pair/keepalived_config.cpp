// Runs VRRP on several networks in one group, so that the election passes while any of them works.
//
// keepalived tracks no interface and no address, because each of those faults would make it give up all
// addresses. The priority from neuwerkd accounts for them instead.
//
// A node ignores an advertisement with another address list than its own. The instances `inside` and
// `outside` therefore advertise the same lists in every release.
#include "features/pair/keepalived_config.h"

#include "base/crypto/crypto.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "features/pair/floating_layout.h"
#include "features/pair/pair_config.h"
#include "features/pair/rank.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr int file_format = 2;
constexpr int base_priority = 1, fault_weight = -254;
constexpr std::size_t digest_bytes = 8;

struct VrrpInstance {
	std::string name, interface;
	Address source;
	std::string advertised = {}, excluded = {}; // An advertisement carries one address family.

	void add(const FloatingAddress &floating, const Facts &ports)
	{
		(floating.address.is_ipv4() ? advertised : excluded) +=
			text("        ", format_address(floating.address), '/', int{floating.prefix_length()},
			     " dev ", ports[floating.port].interface, " no_track\n");
	}
};

std::string loopback_line(std::size_t offset)
{
	return text("        ",
		    format_address(ipv4(master_marker.to_ipv4() + static_cast<std::uint32_t>(offset))),
		    "/32 dev lo\n");
}

Result<std::vector<VrrpInstance>> instances_of(const Config &config, const Facts &ports)
{
	const auto &pair = config.of<PairConfig>();
	const std::vector<FloatingAddress> placed = floating_addresses(config, ports);
	const auto is_unplaced = [&](const Address &address) {
		return !address.is_link_local() && std::ranges::none_of(placed, [&](const auto &each) {
			return each.is_inside && each.address == address;
		});
	};
	const auto peer_port = peer_port_of(config, ports);
	if (const auto unplaced = std::ranges::find_if(pair.inside_addresses, is_unplaced);
	    !peer_port || unplaced != pair.inside_addresses.end())
		return refuse(format_address(peer_port ? *unplaced : pair.peer) +
			      " is in no network of an inside port");
	const DataPortState &inside = ports[*peer_port],
			    &uplink = outside_port_state(config.dataplane, ports);
	std::vector<VrrpInstance> all{
		{"inside", inside.interface, vrrp_source_on(inside, config).value_or(Address())}};
	if (pair.is_unicast && all.front().source.is_unspecified())
		return refuse(inside.interface + " has no IPv4 address");
	const bool has_two_sides = !pair.is_unicast &&
				   outside_port(config.dataplane).side == NW_SIDE_OUTSIDE &&
				   uplink.has_neighbours &&
				   std::ranges::any_of(floating_outside_addresses(config), &Address::is_ipv4);
	if (has_two_sides) {
		const auto source = vrrp_source_on(uplink, config);
		if (!source)
			return refuse(uplink.interface +
				      " needs its own IPv4 address beside the floating one; "
				      "a private one will do");
		all.push_back({"outside", uplink.interface, *source});
	}
	for (const FloatingAddress &floating : placed)
		(floating.is_inside ? all.front() : all.back()).add(floating, ports);
	all.front().excluded += loopback_line(0);
	// Each instance needs an address to advertise.
	if (pair.is_unicast && all.front().advertised.empty())
		all.front().advertised = loopback_line(active_marker.to_ipv4() - master_marker.to_ipv4());
	for (const std::size_t i : vrrp_ports(config, ports))
		if (const auto source = vrrp_source_on(ports[i], config);
		    source && std::ranges::count(all, ports[i].interface, &VrrpInstance::interface) == 0)
			all.push_back({text("uplink", all.size()), ports[i].interface, *source,
				       loopback_line(all.size())});
	return all;
}

// keepalived 2.3 refuses a script whose path leads through a link, such as /bin.
std::string global_block(const Config &config)
{
	return text(R"(global_defs {
    enable_script_security
    script_user nobody
    dynamic_interfaces
    startup_script "/usr/bin/mkdir -p -m 755 )",
		    config.paths.run, R"(" root
    reload_time_file )",
		    reload_path(config), R"(
    vrrp_version 3
    vrrp_priority -20
    vrrp_garp_master_delay 1
    vrrp_garp_master_refresh 10
    vrrp_higher_prio_send_advert
}

track_file neuwerk_priority {
    file )",
		    priority_path(config), "\n    weight 1\n    init_file ", fault_weight, "\n}\n");
}

std::string script_block(std::string_view name, const std::string &url, unsigned fall_count, unsigned weight)
{
	return text("\nvrrp_script ", name,
		    " {\n    script \"/usr/bin/curl --fail --silent --noproxy * --max-time 0.8 --output "
		    "/dev/null ",
		    url, "\"\n    interval 1\n    timeout 2\n    init_fail\n    fall ", fall_count,
		    "\n    weight -", weight, "\n}\n");
}

std::string transport_lines(const VrrpInstance &instance, const PairConfig &pair)
{
	const std::string source = format_address(instance.source);
	if (!pair.is_unicast)
		return text("    mcast_src_ip ", source, '\n');
	return text("    unicast_src_ip ", source, "\n    unicast_peer {\n        ",
		    format_address(pair.peer), "\n    }\n    check_unicast_src\n");
}

// Unicast has a longer interval, because a cloud network delays packets more often than a switch does.
std::string instance_block(const VrrpInstance &instance, const PairConfig &pair)
{
	return text("\nvrrp_instance ", instance.name, " {\n    interface ", instance.interface,
		    "\n    dont_track_primary\n", transport_lines(instance, pair), "    virtual_router_id ",
		    pair.router_id, "\n    priority ", base_priority, "\n    advert_int ",
		    pair.is_unicast ? "0.2" : "0.1", "\n    virtual_ipaddress {\n", instance.advertised,
		    "    }\n",
		    instance.excluded.empty()
			    ? ""
			    : text("    virtual_ipaddress_excluded {\n", instance.excluded, "    }\n"),
		    "    track_file {\n        neuwerk_priority\n    }\n"
		    "    track_script {\n        neuwerk_answers\n        neuwerk_runs\n    }\n}\n");
}

} // namespace

std::string keepalived_digest(const Config &config)
{
	const auto &pair = config.of<PairConfig>();
	std::string settings =
		text(file_format, ' ', pair.node, ' ', pair.router_id, ' ', format_address(pair.peer),
		     yaml_scalars(pair.inside_addresses, format_address),
		     yaml_scalars(floating_outside_addresses(config), format_address), config.paths.run);
	for (const dataplane::PortSpec &port : config.dataplane.ports)
		settings += ' ' + port.interface;
	settings += pair.is_unicast ? " unicast" : "";
	return crypto::to_hex(crypto::sha256(settings).substr(0, digest_bytes));
}

std::string priority_path(const Config &config)
{
	return config.paths.run + "/pair-priority-1";
}

std::string priority_file_content(unsigned priority)
{
	return text(priority == 0 ? fault_weight : static_cast<int>(priority) - base_priority, '\n');
}

std::string reload_path(const Config &config)
{
	return config.paths.run + "/pair-reload";
}

// keepalived ignores a time that is not in the future.
std::string reload_file_content(std::int64_t now_s)
{
	const std::string time = format_time_s(now_s + 2);
	return text(time.substr(0, 10), ' ', time.substr(11, 8), "Z\n");
}

Result<std::string> keepalived_config(const Config &config, const Facts &ports, Endpoint metrics)
{
	if (config.paths.run.find_first_of(" \t\n\"'\\$#!{}") != std::string::npos)
		return refuse("paths.run has a character that keepalived.conf cannot hold");
	const auto instances = NW_TRY(instances_of(config, ports));
	const auto &pair = config.of<PairConfig>();
	if (metrics.address.is_unspecified())
		metrics.address = ipv4_loopback;
	const std::string url =
		text("http://", format_endpoint(metrics), heartbeat_path, keepalived_digest(config));
	// Node 2 reacts sooner, so that it does not take over when neuwerkd stops on both nodes.
	const unsigned later = pair.node == 1 ? 1 : 0;
	std::string file = text(
		keepalived_heading, global_block(config),
		script_block("neuwerk_answers", url, 2 + later, Rank::without_daemon_weight),
		script_block("neuwerk_runs", url, 10 + 5 * later, Rank::limit - Rank::without_daemon_weight));
	std::string names;
	for (const VrrpInstance &instance : instances) {
		file += instance_block(instance, pair);
		names += text("        ", instance.name, '\n');
	}
	if (instances.size() > 1)
		file += text("\nvrrp_sync_group neuwerk {\n    group {\n", names,
			     "    }\n    sync_group_tracking_weight\n}\n");
	return file;
}

} // namespace neuwerk::daemon
