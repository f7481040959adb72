// Declares the section `pair`, and derives the fabric, the host services and the NAT settings from it.
#include "features/pair/pair_config.h"

#include "abi/geneve.h"
#include "base/text.h"
#include "controller/host/host.h"
#include "features/dns/dns_config.h"
#include "features/pair/address_check.h"
#include "features/takeover/takeover_config.h"

#include <netinet/in.h>

namespace neuwerk::daemon {

namespace {

using dataplane::HostService;
using takeover::TakeoverConfig;

// Each port can have an IPv4 and an IPv6 address, and all share a link-local one.
constexpr std::size_t inside_address_limit_count = 2 * NW_PORT_LIMIT + 1;
constexpr std::size_t outside_address_limit_count = std::size_t{2} * NW_EXTERNAL_LIMIT;
constexpr std::size_t member_limit_count = NW_HOST_SOURCE_LIMIT - 1;

Result<Address> parse_unicast(const std::string &written)
{
	auto address = parse_address(written);
	if (address && (address->is_unspecified() || address->is_loopback() ||
			(address->is_ipv4() ? address->to_ipv4() >> 28 >= 0xe : address->bytes()[0] == 0xff)))
		return refuse(text('\'', written, "' is not a valid unicast address"));
	return address;
}

KeyValue address_value(Address &out)
{
	return setting::parsed(out, "address", parse_unicast).shows(yaml_scalar(format_address(out)));
}

KeyValue unused_addresses(const PairConfig &pair, std::vector<Address> &out, std::size_t limit)
{
	const auto parse = [&pair](const std::string &written) -> Result<Address> {
		auto address = parse_unicast(written);
		for (const auto &used : {{pair.peer, pair.sync_peer},
					 pair.inside_addresses,
					 pair.outside_addresses,
					 pair.members})
			if (address && std::ranges::count(used, *address) != 0)
				return refuse(text('\'', written, "' is used twice in this section"));
		return address;
	};
	return setting::list(out, limit, "addresses", parse, format_address);
}

void imply_nat(PairConfig &pair, const TakeoverConfig &cloud, DataplaneConfig &dataplane)
{
	dataplane.nat.is_floating = cloud.elastic_address.empty();
	dataplane.nat.pair_node = pair.node;
	pair.has_own_snat = !cloud.elastic_address.empty() ||
			    (!cloud.command.empty() && dataplane.snat_mode == NW_SNAT_AUTO &&
			     std::ranges::none_of(pair.outside_addresses, &Address::is_ipv4));
	if (dataplane.snat_mode != NW_SNAT_AUTO)
		return;
	const auto first = std::ranges::find_if(pair.outside_addresses, [&](const Address &address) {
		return address.is_ipv4() &&
		       std::ranges::none_of(dataplane.uplinks, [&](const UplinkNat &uplink) {
			       return std::ranges::count(uplink.addresses, address) != 0;
		       });
	});
	if (first == pair.outside_addresses.end())
		return;
	dataplane.snat_mode = NW_SNAT_STATIC;
	dataplane.snat_addresses = {*first};
}

void imply_fabric(PairConfig &pair, Config &config, bool has_cluster)
{
	GossipConfig &gossip = config.gossip;
	if (pair.fabric.empty())
		pair.fabric =
			gossip.records_fabric.empty() ? PairConfig::default_fabric : gossip.records_fabric;
	if (pair.fabric != PairConfig::default_fabric)
		return;
	gossip.merges_records = true;
	if (std::ranges::count(gossip.fabrics, pair.fabric, &FabricConfig::name) != 0)
		return;
	gossip.fabrics.push_back(
		{.name = pair.fabric,
		 .bind = Endpoint{pair.sync_peer.is_ipv4() ? Address() : Address(Address::Bytes{}),
				  PairConfig::fabric_port},
		 .peers = {{format_address(pair.sync_peer), PairConfig::fabric_port}},
		 .keys = {text("<secrets.", pair.fabric, '>')},
		 .node_key_path = config.paths.state + "/fabric/node.key",
		 .accepts_all_signers = has_cluster, // Only the two nodes have this key.
		 .has_event_acl = has_cluster,
		 .requires_same_release = false});
	if (gossip.records_fabric.empty() && !has_cluster)
		gossip.records_fabric = pair.fabric;
}

void imply_host_services(const PairConfig &pair, DataplaneConfig &dataplane)
{
	const auto admit = [&](const HostService &service) {
		if (std::ranges::count(dataplane.host_services, service) == 0)
			dataplane.host_services.push_back(service);
	};
	const auto only = [](const Address &address) {
		return std::vector{Network::around(address, address.bit_count())};
	};
	admit({.protocol = HostService::vrrp, .sources = only(pair.peer)});
	// The peer's outside address is unknown. keepalived refuses an advertisement that a router has
	// forwarded.
	if (!pair.is_unicast && outside_port(dataplane).side == NW_SIDE_OUTSIDE)
		admit({.protocol = HostService::vrrp, .side = NW_SIDE_OUTSIDE});
	std::vector<Network> members = only(pair.sync_peer);
	for (const Address &member : pair.members)
		members.push_back(only(member).front());
	if (pair.fabric == PairConfig::default_fabric && (pair.sync_peer.is_ipv4() || dataplane.ipv6))
		for (const std::uint8_t protocol : {IPPROTO_TCP, IPPROTO_UDP})
			admit({.protocol = protocol, .port = PairConfig::fabric_port, .sources = members});
}

// Empty: there is none.
std::string fault_of_takeover(const PairConfig &pair, const Config &config)
{
	const auto &cloud = config.of<TakeoverConfig>();
	if (!cloud.is_enabled() || !cloud.conflict().empty())
		return cloud.conflict();
	if (!pair.is_unicast)
		return "a route takeover needs unicast VRRP: remove `unicast: false`";
	if (!cloud.routes.empty() && !std::ranges::all_of(all_floating_addresses(config), &Address::is_ipv4))
		return "AWS cannot move an IPv6 address: remove it, and list the IPv6 routes in "
		       "cloud.aws.route_tables";
	if (cloud.elastic_address.empty())
		return {};
	if (!pair.outside_addresses.empty())
		return "outside_addresses excludes cloud.aws.elastic_address: an elastic address follows a "
		       "floating address without that key";
	const DataplaneConfig &dataplane = config.dataplane;
	const std::size_t own_count = dataplane.snat_mode == NW_SNAT_STATIC ? 1 : 0;
	if (dataplane.snat_mode == NW_SNAT_NONE ||
	    configured_external_addresses(dataplane).size() != own_count)
		return "cloud.aws.elastic_address needs exactly one external address: set dataplane.snat to "
		       "a private address of this node, or to auto";
	return {};
}

std::string fault_of_pair(const PairConfig &pair, const Config &config)
{
	const DataplaneConfig &dataplane = config.dataplane;
	if (pair.node == 0)
		return "node is missing: 1 or 2";
	if (pair.peer.is_unspecified() || !pair.peer.is_ipv4())
		return "peer must be the IPv4 address of the other node on the inside network";
	if (std::ranges::count(dataplane.ports, NW_GENEVE_INTERFACE, &dataplane::PortSpec::interface) != 0)
		return "a pair cannot be behind a Gateway Load Balancer, which sends traffic to both nodes: "
		       "remove this section or balancer.geneve";
	if (std::string fault = fault_of_takeover(pair, config); !fault.empty())
		return fault;
	if (!has_route_takeover(config) && std::ranges::none_of(pair.inside_addresses, &Address::is_ipv4))
		return "inside_addresses needs the IPv4 address that the clients use as their gateway";
	if (dataplane.snat_mode == NW_SNAT_AUTO && !pair.has_own_snat)
		return text(
			"outside_addresses needs an IPv4 address, because both nodes must translate to the "
			"same one",
			has_route_takeover(config) ? "; or set cloud.aws.elastic_address" : "");
	if (!dataplane.ipv6 && !(std::ranges::all_of(pair.inside_addresses, &Address::is_ipv4) &&
				 std::ranges::all_of(pair.outside_addresses, &Address::is_ipv4)))
		return "an IPv6 address needs dataplane.ipv6: true";
	if (dataplane.nat.last_port != 0 && dataplane.nat.first_port == dataplane.nat.last_port)
		return "dataplane.nat.ports needs a port for each node";
	if (std::ranges::count(config.gossip.fabrics, pair.fabric, &FabricConfig::name) == 0)
		return text("this node is in no fabric named '", pair.fabric, '\'');
	if (dataplane.host_services.size() > NW_HOST_SERVICE_LIMIT)
		return text("with VRRP and the fabric, dataplane.host_services has ",
			    dataplane.host_services.size(), " entries; the limit is ",
			    int{NW_HOST_SERVICE_LIMIT});
	return {};
}

void settle_pair(ConfigReader &section, Config &config)
{
	auto &pair = config.of<PairConfig>();
	if (!section.finish())
		return;
	if (std::ranges::all_of(config.dataplane.ports,
				[](const auto &port) { return port.side == NW_SIDE_INSIDE; }))
		return section.refuse("", "a pair needs an outside port in dataplane.ports");
	if (!section.written().contains("pair.unicast"))
		pair.is_unicast = has_route_takeover(config);
	imply_nat(pair, config.of<TakeoverConfig>(), config.dataplane);
	imply_fabric(pair, config, section.written().contains("cluster"));
	imply_host_services(pair, config.dataplane);
	auto &dns = config.of<DnsConfig>();
	std::ranges::copy(pair.inside_addresses, std::back_inserter(dns.virtual_addresses));
	if (dns.fabric.empty() && !config.dns_upstreams.empty() && !section.written().contains("dns.fabric"))
		dns.fabric = pair.fabric;
	if (const std::string fault = fault_of_pair(pair, config); !fault.empty())
		section.refuse("", fault);
}

} // namespace

ConfigKeys pair_keys(Config &config)
{
	auto &pair = config.of<PairConfig>();
	const auto settle = [&config](ConfigReader &section) { settle_pair(section, config); };
	// It is no error, because `pair setup` and `pair end` change only the section `pair`.
	const auto warn_of_idle_keys = [&config, &pair](ConfigReader &) {
		if (pair.node == 0 && config.of<TakeoverConfig>().is_enabled())
			config.warnings.emplace_back(
				"the keys of route takeover in the section `cloud` have no "
				"effect, because this node is in no pair");
	};
	// clang-format off
	return join_keys({takeover::takeover_keys(config), {
		{"pair", setting::mapping("mapping").checked_by(settle).then(warn_of_idle_keys).shows("null"), "Makes this node one of a [pair](../cluster/pair.md).", {.is_hidden = pair.node != 0}},
	}, hidden_if(pair.node == 0, {
		{"pair.node", setting::number(pair.node, 1, 2), "Node 1 is preferred, and has the lower half of `dataplane.nat.ports`.", {.fallback = "required"}},
		{"pair.router_id", setting::number(pair.router_id, 1, UINT8_MAX), "VRRP router id in the peer's network and on each uplink.", {.after = "pair.members"}},
		{"pair.fabric", setting::string(pair.fabric, "name"), "Fabric that carries the flows.", {.fallback = "the fabric of the records, or `pair`", .after = "pair.router_id"}},
		{"pair.peer", address_value(pair.peer).then([&pair](ConfigReader &) { pair.sync_peer = pair.peer; }), "IPv4 address of the other node on an inside network.", {.fallback = "required"}},
		{"pair.sync_peer", address_value(pair.sync_peer), "Address of the other node in the fabric.", {.fallback = "`pair.peer`"}},
		{"pair.unicast", setting::flag(pair.is_unicast), "Sends VRRP to `pair.peer` only, for a network without multicast. The peer may then be behind a router.", {.fallback = "`true` with a [route takeover](../cluster/route-takeover.md), or else `false`"}},
		{"pair.inside_addresses", unused_addresses(pair, pair.inside_addresses, inside_address_limit_count), "Floating gateway addresses, at least one of them IPv4. Each goes on the inside port that is in its network.", {.fallback = "required, except with a route takeover"}},
		{"pair.outside_addresses", unused_addresses(pair, pair.outside_addresses, outside_address_limit_count), "Floating addresses on the uplinks. With `snat: auto`, the first IPv4 one that is not the `snat` of a further uplink is the SNAT address."},
		{"pair.members", unused_addresses(pair, pair.members, member_limit_count), "Addresses of further members, which may reach the fabric `pair`."},
	})});
	// clang-format on
}

Result<> check_pair(const Config &config)
{
	const auto ports = facts_of(config.dataplane);
	if (config.of<PairConfig>().node == 0 || !ports)
		return {};
	NW_TRY(takeover::check_command(config.of<TakeoverConfig>()));
	return check_pair_addresses(config, *ports).transform_error([](const Error &error) {
		return Error{error.kind, "pair: " + error.what};
	});
}

std::string maintenance_path(const Config &config)
{
	return config.paths.state + "/pair-maintenance";
}

std::string common_policy_path(const Config &config)
{
	return config.paths.state + "/pair-policy";
}

std::vector<Address> floating_outside_addresses(const Config &config)
{
	if (!config.of<TakeoverConfig>().elastic_address.empty())
		return {};
	std::vector<Address> all = configured_external_addresses(config.dataplane);
	std::ranges::copy(config.of<PairConfig>().outside_addresses, std::back_inserter(all));
	std::ranges::sort(all);
	all.erase(std::ranges::unique(all).begin(), all.end());
	return all;
}

std::vector<Address> all_floating_addresses(const Config &config)
{
	std::vector<Address> all = floating_outside_addresses(config);
	std::ranges::copy(config.of<PairConfig>().inside_addresses, std::back_inserter(all));
	return all;
}

bool has_route_takeover(const Config &config)
{
	return config.of<PairConfig>().node != 0 && config.of<TakeoverConfig>().is_enabled();
}

} // namespace neuwerk::daemon
