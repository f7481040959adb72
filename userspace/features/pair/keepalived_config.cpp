// Runs VRRP on both sides in one group, so that a standby which is cut off on one side takes no address.
#include "features/pair/keepalived_config.h"

#include "base/text.h"
#include "features/pair/pair_config.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

struct VrrpInstance {
	std::string name, interface;
	std::string advertised = {}, excluded = {}; // An advertisement carries one address family.

	void add(const Address &address, const std::string &device)
	{
		(address.is_ipv4() ? advertised : excluded) +=
			text("        ", format_address(address), address.is_link_local() ? "/64" : "",
			     " dev ", device, '\n');
	}
};

// Leaves out the virtual addresses, which have no network.
std::vector<PortAddress> permanent_addresses(const DataPortState &port)
{
	std::vector<PortAddress> all = port.addresses;
	std::ranges::copy(port.ipv6_addresses, std::back_inserter(all));
	std::erase_if(all, [](const PortAddress &own) {
		return !own.global || own.length == own.address.bit_count();
	});
	return all;
}

Result<std::string> inside_interface_of(const Address &address, const DataplaneConfig &config,
					const Facts &ports)
{
	for (std::size_t i = 0; i < ports.size(); i++)
		for (const PortAddress &own : permanent_addresses(ports[i]))
			if (config.ports[i].side != NW_SIDE_OUTSIDE && own.network().contains(address))
				return ports[i].interface;
	return refuse(format_address(address) + " is in no network of an inside port");
}

Result<> check_unassigned(const Config &config, const Facts &ports)
{
	const auto &pair = config.of<PairConfig>();
	for (const DataPortState &port : ports)
		for (const PortAddress &own : permanent_addresses(port)) {
			const std::string assigned = text(format_address(own.address),
							  " is this node's own address on ", port.interface);
			if (own.address == pair.peer)
				return refuse(assigned + ": the peer is the other node");
			if (std::ranges::count(pair.inside_addresses, own.address) +
				    std::ranges::count(floating_outside_addresses(config), own.address) !=
			    0)
				return refuse(
					assigned +
					": give the port another one first, so that this one can float");
		}
	return {};
}

std::string script_block(std::string_view name, const std::string &url, std::string_view options)
{
	return text(
		"\nvrrp_script ", name,
		" {\n    script \"/usr/bin/curl --fail --silent --noproxy * --max-time 1 --output /dev/null ",
		url, "\"\n    interval 1\n    timeout 2\n    init_fail\n", options, "}\n");
}

std::string instance_block(const VrrpInstance &instance, const PairConfig &pair)
{
	return text("\nvrrp_instance ", instance.name, " {\n    interface ", instance.interface,
		    "\n    virtual_router_id ", pair.router_id, "\n    priority ", pair.node == 1 ? 150 : 100,
		    "\n    advert_int 0.1\n    virtual_ipaddress {\n", instance.advertised, "    }\n",
		    instance.excluded.empty()
			    ? ""
			    : text("    virtual_ipaddress_excluded {\n", instance.excluded, "    }\n"),
		    "    track_script {\n        neuwerk_ready\n        neuwerk_preferred\n    }\n}\n");
}

constexpr std::string_view global_block = R"(global_defs {
    enable_script_security
    script_user nobody
    vrrp_version 3
    vrrp_priority -20
    vrrp_garp_master_delay 1
    vrrp_garp_master_refresh 10
    vrrp_higher_prio_send_advert
}
)";

constexpr std::string_view group_block = R"(
vrrp_sync_group neuwerk {
    group {
        inside
        outside
    }
    sync_group_tracking_weight
}
)";

} // namespace

Result<std::string> keepalived_config(const Config &config, const Facts &ports, Endpoint metrics)
{
	const auto &pair = config.of<PairConfig>();
	auto peer_interface = check_unassigned(config, ports).and_then([&] {
		return inside_interface_of(pair.peer, config.dataplane, ports);
	});
	if (!peer_interface)
		return peer_interface;
	const DataPortState &uplink = outside_port_state(config.dataplane, ports);
	VrrpInstance inside{"inside", *peer_interface}, outside{"outside", uplink.interface};
	for (const Address &address : pair.inside_addresses) {
		auto device = address.is_link_local() ? peer_interface
						      : inside_interface_of(address, config.dataplane, ports);
		if (!device)
			return device;
		inside.add(address, *device);
	}
	const std::vector<Address> floating = floating_outside_addresses(config);
	const bool has_two_sides = outside_port(config.dataplane).side == NW_SIDE_OUTSIDE &&
				   std::ranges::any_of(floating, &Address::is_ipv4);
	if (has_two_sides && uplink.addresses.empty())
		return refuse(uplink.interface + " needs its own IPv4 address beside the floating one");
	for (const Address &address : floating)
		(has_two_sides ? outside : inside).add(address, uplink.interface);
	if (metrics.address.is_unspecified())
		metrics.address = ipv4_loopback;
	const std::string url = text("http://", format_endpoint(metrics), "/ready/");
	return text(keepalived_heading, global_block,
		    script_block("neuwerk_ready", url + "failover", "    fall 10\n"),
		    script_block("neuwerk_preferred", url + "dataplane",
				 "    fall 2\n    rise 2\n    weight -60\n"),
		    instance_block(inside, pair),
		    has_two_sides ? text(instance_block(outside, pair), group_block) : "");
}

} // namespace neuwerk::daemon
