// Compares the addresses of the pair with the networks, the routes and the neighbours of this host.
#include "features/pair/address_check.h"

#include "base/text.h"
#include "controller/host/arp_probe.h"
#include "controller/host/routes.h"
#include "features/pair/floating_layout.h"
#include "features/pair/pair_config.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr Duration survey_timeout = std::chrono::milliseconds(200);

// Returns what the address already is on this port, or "".
std::string other_use(const Address &address, const DataPortState &port, bool is_floating)
{
	for (const PortAddress &own : permanent_addresses(port)) {
		if (own.address == address)
			return text("this node's own address on ", port.interface,
				    is_floating
					    ? ": give the port another one first, so that this one can float"
					    : ": the peer is the other node");
		if (!address.is_ipv4() || own.length > 30 || !own.network().contains(address))
			continue;
		const std::uint32_t host_mask = UINT32_MAX >> own.length,
				    host = address.to_ipv4() & host_mask;
		if (host == 0 || host == host_mask)
			return text("the ", host == 0 ? "network" : "broadcast", " address of ",
				    format_network(own.network()));
	}
	return address == port.gateway || address == port.ipv6_gateway
		       ? text("the upstream router on ", port.interface, ": choose an unused address")
		       : "";
}

// The longest prefix decides, because an outside network may lie within an inside one.
std::optional<std::size_t> connected_port_of(const Address &address, const Facts &ports)
{
	std::optional<std::size_t> found;
	std::uint8_t longest = 0;
	for (std::size_t i = 0; i < ports.size(); i++)
		for (const PortAddress &own : permanent_addresses(ports[i]))
			if (own.length > longest && own.network().contains(address)) {
				longest = own.length;
				found = i;
			}
	return found;
}

Result<> check_outside_address(const FloatingAddress &floating, const DataplaneConfig &config,
			       const Facts &ports)
{
	const auto port = connected_port_of(floating.address, ports);
	if (!port || *port == floating.port ||
	    std::ranges::any_of(permanent_addresses(ports[floating.port]), [&](const PortAddress &own) {
		    return own.network().contains(floating.address) &&
			   config.ports[*port].side != NW_SIDE_INSIDE;
	    }))
		return {};
	const std::string address = format_address(floating.address), &interface = ports[*port].interface;
	if (config.ports[*port].side == NW_SIDE_INSIDE)
		return refuse(text(address, " is in the inside network of ", interface,
				   ", so it is no outside address"));
	return refuse(text(address, " is in the network of ", interface, ", but is the SNAT address of ",
			   ports[floating.port].interface, ": set `snat: ", address, "` on the port ",
			   interface));
}

void warn_of_used_addresses(const Config &config, const Facts &ports, std::vector<std::string> &warnings)
{
	const auto &pair = config.of<PairConfig>();
	const auto peer_port = inside_port_of(pair.peer, config.dataplane, ports);
	if (!peer_port)
		return;
	std::vector<FloatingAddress> floating = floating_addresses(config, ports);
	std::erase_if(floating, [](const FloatingAddress &each) { return !each.address.is_ipv4(); });
	std::vector<ArpProbe> probes;
	probes.reserve(floating.size());
	for (const FloatingAddress &each : floating)
		probes.emplace_back(ports[each.port], each.address);
	const auto peer_mac = ArpProbe(ports[*peer_port], pair.peer).answer(survey_timeout);
	// The peer's other MAC addresses are unknown, so an active peer explains any answer on another port.
	bool is_peer_active = false;
	for (std::size_t i = 0; i < probes.size(); i++)
		is_peer_active |=
			peer_mac && probes[i].answer(i == 0 ? survey_timeout : Duration()) == peer_mac;
	for (std::size_t i = 0; i < probes.size(); i++)
		if (const auto mac = probes[i].answer({});
		    mac && mac != peer_mac && (!is_peer_active || floating[i].port == *peer_port))
			warnings.push_back(text("another machine on ", ports[floating[i].port].interface,
						" already uses ", format_address(floating[i].address)));
}

} // namespace

Result<> check_pair_addresses(const Config &config, const Facts &ports)
{
	const auto &pair = config.of<PairConfig>();
	std::vector<Address> all = all_floating_addresses(config);
	const std::size_t floating_count = all.size();
	all.insert(all.end(), {pair.peer, pair.sync_peer});
	for (std::size_t i = 0; i < all.size(); i++)
		for (const DataPortState &port : ports)
			if (const std::string use = other_use(all[i], port, i < floating_count); !use.empty())
				return refuse(text(format_address(all[i]), " is ", use));
	for (const FloatingAddress &floating : floating_addresses(config, ports))
		NW_TRY(floating.is_inside ? Result<>()
					  : check_outside_address(floating, config.dataplane, ports));
	return {};
}

std::vector<std::string> survey_pair_addresses(const Config &config, const Facts &ports)
{
	const auto &pair = config.of<PairConfig>();
	std::vector<std::string> warnings;
	if (const auto route = kernel_routes().to(pair.sync_peer);
	    route && (!*route || (!pair.is_unicast && !(*route)->gateway.is_unspecified())))
		warnings.push_back(
			text(format_address(pair.sync_peer),
			     " is no other machine in a network of this host, so the nodes may not reach "
			     "each other"));
	if (!has_route_takeover(config)) // The router of a cloud answers ARP for every address.
		warn_of_used_addresses(config, ports, warnings);
	for (const UplinkNat &uplink : config.dataplane.uplinks)
		if (uplink.is_automatic())
			warnings.push_back(text(
				"connections through ", uplink.interface,
				" do not survive a failover: give that port a floating address in `snat`"));
	return warnings;
}

} // namespace neuwerk::daemon
