// Declares the section `balancer.geneve`, and derives an inside port and a host service from it.
#include "features/geneve/geneve_config.h"

#include "abi/geneve.h"
#include "base/text.h"

namespace neuwerk::daemon {

namespace {

using dataplane::PortSpec;

constexpr std::uint32_t hold_limit_s = 3600, least_flow_count = 1024, flow_limit_count = 1U << 24;
static_assert(int{NW_GENEVE_SOURCE_LIMIT} <= int{NW_HOST_SOURCE_LIMIT}, "they form one host service");

Result<Network> parse_tunnel_network(const std::string &written, const char *why_not_ipv6)
{
	auto network = parse_network(written);
	if (network && !network->address.is_ipv4())
		return refuse(text('\'', written, "' is IPv6, ", why_not_ipv6));
	if (network && network->length == 0)
		return refuse(text('\'', written, "' is the whole internet: list the networks themselves"));
	return network;
}

Result<Network> parse_source(const std::string &written)
{
	return parse_tunnel_network(written, "but the balancer sends its tunnel packets over IPv4");
}

bool covers(const Network &outer, const Network &inner)
{
	return outer.length <= inner.length && outer.contains(inner.address);
}

Result<Network> parse_client(const GeneveConfig &geneve, const std::string &written)
{
	auto network = NW_TRY(parse_tunnel_network(
		written, "which Neuwerk does not translate, and the tunnel works only with NAT"));
	for (const Network &other : geneve.clients)
		if (covers(other, network) || covers(network, other))
			return refuse(text(written, " overlaps ", format_network(other),
					   ": the policy and NAT know a client only by its address, so each "
					   "address must exist once"));
	for (const Network &source : geneve.sources)
		if (covers(source, network))
			return refuse(text(written, " lies in the source ", format_network(source),
					   ", so its hosts could forge tunnel packets: give the balancer "
					   "subnets without clients"));
	return network;
}

// Returns the setting under which packets would leave without NAT, or "".
std::string untranslated_by(const DataplaneConfig &config)
{
	if (config.snat_mode == NW_SNAT_NONE)
		return "`dataplane.snat: none`";
	for (const UplinkNat &uplink : config.uplinks)
		if (uplink.is_untranslated)
			return text("`snat: none` on ", uplink.interface);
	return config.nat.exempt.empty() ? "" : "dataplane.nat.exempt";
}

// The output of `config explain` lists the port and the service, and must be valid input.
void add_tunnel_port(ConfigReader &section, DataplaneConfig &config)
{
	auto port = std::ranges::find(config.ports, NW_GENEVE_INTERFACE, &PortSpec::interface);
	if (port == config.ports.end())
		port = config.ports.insert(port, {.interface = NW_GENEVE_INTERFACE, .side = NW_SIDE_INSIDE});
	port->mode = dataplane::PortMode::generic; // An XDP redirect would bypass the encapsulation.
	if (port->side != NW_SIDE_INSIDE)
		section.refuse("", NW_GENEVE_INTERFACE " is an inside port: remove it from dataplane.ports");
	if (config.ports.size() > NW_PORT_LIMIT)
		section.refuse("", "it needs an entry of dataplane.ports, which is full");
}

void admit_balancer(ConfigReader &section, const GeneveConfig &geneve, nw_side side, DataplaneConfig &config)
{
	const dataplane::HostService service{.protocol = dataplane::HostService::udp,
					     .port = NW_GENEVE_PORT,
					     .side = side,
					     .sources = geneve.sources};
	if (std::ranges::count(config.host_services, service) == 0)
		config.host_services.push_back(service);
	if (!dataplane::host_services_fit(config.host_services))
		section.refuse("sources", "it needs an entry of dataplane.host_services, which is full");
}

void settle_geneve(ConfigReader &section, Config &config)
{
	auto &geneve = config.of<GeneveConfig>();
	const std::vector<PortSpec> &ports = config.dataplane.ports;
	if (!section.finish())
		return;
	if (geneve.sources.empty())
		return section.refuse("", "sources is missing: list the subnets of the balancer");
	if (geneve.clients.empty())
		return section.refuse("", "clients is missing: list the networks behind the endpoints");
	if (const std::string setting = untranslated_by(config.dataplane); !setting.empty())
		return section.refuse("",
				      text("the tunnel works only with NAT, because a target of the balancer "
					   "cannot start a flow in it: remove ",
					   setting));
	const auto underlay = std::ranges::find_if(ports, [&](const PortSpec &port) {
		return port.interface != NW_GENEVE_INTERFACE &&
		       (geneve.interface.empty() || port.interface == geneve.interface);
	});
	if (underlay == ports.end())
		return section.refuse(geneve.interface.empty() ? "" : "interface",
				      "the tunnel must arrive on an interface of dataplane.ports");
	geneve.interface = underlay->interface;
	admit_balancer(section, geneve, underlay->side, config.dataplane);
	add_tunnel_port(section, config.dataplane);
	// The tunnel has no connected network, which would be the default.
	std::vector<Network> &internal = config.policy.internal;
	if (internal.empty() && std::ranges::count_if(ports, [](const PortSpec &port) {
					return port.side != NW_SIDE_OUTSIDE;
				}) == 1)
		internal = geneve.clients;
}

} // namespace

ConfigKeys geneve_keys(Config &config)
{
	auto &geneve = config.of<GeneveConfig>();
	const auto settle = [&config](ConfigReader &section) { settle_geneve(section, config); };
	const auto client = [&geneve](const std::string &written) { return parse_client(geneve, written); };
	// clang-format off
	return hidden_if(!geneve.is_on(), {
		{"balancer.geneve", setting::mapping().checked_by(settle), ""},
		{"balancer.geneve.sources", setting::list(geneve.sources, NW_GENEVE_SOURCE_LIMIT, "IPv4 networks", parse_source, format_network), "The subnets of a [Gateway Load Balancer](../network/geneve.md). Only they may send tunnel packets. They need no entry in `dataplane.host_services`.", {.fallback = "required"}},
		{"balancer.geneve.clients", setting::list(geneve.clients, NW_GENEVE_CLIENT_LIMIT, "IPv4 networks", client, format_network), "The networks whose traffic arrives through the tunnel. They must not overlap. They are the default of `policy.internal_cidr` if all other data ports are `outside`.", {.fallback = "required"}},
		{"balancer.geneve.interface", setting::string(geneve.interface, "interface name"), "The data port on which tunnel packets arrive.", {.fallback = "the first data port"}},
		{"balancer.geneve.endpoint_hold_secs", setting::number(geneve.endpoint_hold_s, 0, hold_limit_s), "A client address [belongs to one endpoint](../network/geneve.md#several-endpoints) until it has been silent there for this long. With 0, a client may use several endpoints at once."},
		{"balancer.geneve.flows", setting::number(geneve.flow_count, least_flow_count, flow_limit_count), "Flows whose tunnel headers the node [keeps](../network/geneve.md#limits). Each uses about 300 bytes."},
	});
	// clang-format on
}

} // namespace neuwerk::daemon
