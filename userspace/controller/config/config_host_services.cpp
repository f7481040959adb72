// Declares, checks and formats the entries of dataplane.host_services.
#include "controller/config/config_sections.h"

#include "base/spelling.h"
#include "base/text.h"

#include <netinet/in.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using dataplane::HostService;

constexpr std::string_view service_protocols = "tcp, udp, icmp, dhcp, dhcpv6 or vrrp";

std::string service_protocol_name(const HostService &service)
{
	if (service.is_dhcp)
		return service.port == HostService::dhcp_port ? "dhcp" : "dhcpv6";
	return service.protocol == HostService::vrrp ? "vrrp" : format_protocol(service.protocol);
}

bool takes_port(const HostService &service)
{
	return !service.is_dhcp && (service.protocol == IPPROTO_TCP || service.protocol == IPPROTO_UDP);
}

Result<> read_service_protocol(const std::string &written, HostService &out)
{
	const std::string name = lower(written);
	if (name == "dhcp" || name == "dhcpv6") {
		out.protocol = IPPROTO_UDP;
		out.port = name == "dhcp" ? HostService::dhcp_port : HostService::dhcpv6_port;
		out.is_dhcp = true;
		return {};
	}
	out.protocol = name == "vrrp" ? HostService::vrrp : parse_protocol(written).value_or(0);
	if (!takes_port(out) && out.protocol != IPPROTO_ICMP && out.protocol != HostService::vrrp)
		return refuse(text('\'', written, "' is not ", service_protocols));
	return {};
}

void read_service_port(ConfigReader &entry, HostService &out)
{
	std::uint32_t port = out.port;
	const bool has_port = entry.number("port", port, 1, 65535);
	out.is_remote = entry.number("from_port", port, 1, 65535);
	if (out.is_remote && (has_port || out.protocol != IPPROTO_UDP || out.is_dhcp))
		entry.refuse("from_port", has_port ? "port and from_port need separate entries"
						   : "from_port is valid only for udp");
	else if (out.protocol == 0)
		entry.refuse("", text("proto is missing: ", service_protocols));
	else if (!out.is_remote && takes_port(out) != has_port)
		entry.refuse("", has_port ? service_protocol_name(out) + " has no port" : "port is missing");
	out.port = static_cast<std::uint16_t>(port);
}

void read_service_sources(ConfigReader &entry, HostService &out)
{
	const bool has_sources =
		entry.scalars("sources", NW_HOST_SOURCE_LIMIT, [&](const std::string &written) -> Result<> {
			return parse_network(written).map(
				[&](const Network &each) { out.sources.push_back(each); });
		});
	if (has_sources && out.sources.empty())
		entry.refuse("sources", "the list is empty: remove the key to admit every source");
	else if (has_sources && out.is_dhcp)
		entry.refuse("sources",
			     text("DHCP clients have no address in a network yet: restrict the entry "
				  "with side, and admit the server of a relay with {proto: udp, port: ",
				  out.port, ", sources: [ADDRESS]}"));
}

// Empty: the entry can match a packet.
std::string fault_of_service(const HostService &service, const DataplaneConfig &config)
{
	if (service.side != NW_SIDE_BOTH && !config.ports.empty() &&
	    std::ranges::count(config.ports, service.side, &dataplane::PortSpec::side) == 0)
		return text("no port has side: ", side_name(service.side),
			    "; on a port with side: both, restrict the entry with sources");
	if (service.is_dhcp && service.port == HostService::dhcpv6_port && !config.ipv6)
		return "dhcpv6 needs dataplane.ipv6: true";
	const auto is_ipv4 = [](const Network &network) { return network.address.is_ipv4(); };
	if (!service.sources.empty() && !config.ipv6 && std::ranges::none_of(service.sources, is_ipv4))
		return "all sources are IPv6, which needs dataplane.ipv6: true";
	return {};
}

void read_host_service(ConfigReader &entry, DataplaneConfig &out)
{
	HostService &service = out.host_services.emplace_back();
	entry.scalar("proto",
		     [&](const std::string &written) { return read_service_protocol(written, service); });
	read_service_port(entry, service);
	side_value(service.side).read(entry, "side");
	read_service_sources(entry, service);
	for (const char *key : {"side", "sources"}) // An empty template variable must not open the service.
		if (entry.is_null(key))
			entry.refuse(key, "the value is missing: remove the key to lift this restriction");
	if (const std::string fault = fault_of_service(service, out); !fault.empty())
		entry.refuse("", fault);
}

} // namespace

ConfigKeys host_service_keys(DataplaneConfig &out)
{
	std::vector<std::string> shown;
	std::ranges::transform(out.host_services, std::back_inserter(shown), format_host_service);
	const auto read = [&out](ConfigReader &entry) { read_host_service(entry, out); };
	// clang-format off
	return {
		{"dataplane.host_services", setting::entries(NW_HOST_SERVICE_LIMIT, read).shows(yaml_list(shown)), "[Services of this host](../network/host.md) that stay reachable on the data ports, such as `{proto: tcp, port: 22}`. SNAT never allocates their ports."},
		{"dataplane.host_services[].proto", setting::string(std::string(service_protocols)), "Protocol of the service.", {.fallback = "required"}},
		{"dataplane.host_services[].port", setting::number(1, UINT16_MAX), "Port on this host. `tcp` and `udp` need it, and the other protocols have none."},
		{"dataplane.host_services[].from_port", setting::number(1, UINT16_MAX), "Replaces `port` for `udp`, and admits packets from this remote port. `{proto: udp, from_port: 123}` admits [replies from NTP servers](../network/host.md#outbound-connections-from-the-host)."},
		{"dataplane.host_services[].side", setting::choice({"inside", "outside", "both"}), "Restricts the entry to the ports of this side.", {.fallback = "all ports"}},
		{"dataplane.host_services[].sources", setting::string("networks").list(NW_HOST_SOURCE_LIMIT), "Restricts the entry to these IPv4 or IPv6 sources.", {.fallback = "all sources"}},
	};
	// clang-format on
}

void add_host_service_warnings(Config &config)
{
	const std::vector<HostService> &services = config.dataplane.host_services;
	for (const HostService &service : services) {
		const HostService dhcp{.protocol = IPPROTO_UDP,
				       .port = service.port,
				       .is_dhcp = true,
				       .side = NW_SIDE_INSIDE};
		const auto admits_clients = [&](const HostService &other) {
			return other.is_dhcp && other.port == service.port;
		};
		if (service.protocol == IPPROTO_UDP && !service.is_remote &&
		    (service.port == HostService::dhcp_port || service.port == HostService::dhcpv6_port) &&
		    std::ranges::none_of(services, admits_clients))
			config.warnings.push_back(
				text("dataplane.host_services: ", format_host_service(service),
				     " admits only unicast; to serve DHCP clients, add ",
				     format_host_service(dhcp)));
	}
}

std::string format_host_service(const HostService &service)
{
	std::string entry = "{proto: " + service_protocol_name(service);
	if (takes_port(service))
		entry += text(service.is_remote ? ", from_port: " : ", port: ", service.port);
	if (service.side != NW_SIDE_BOTH)
		entry += text(", side: ", side_name(service.side));
	std::string sources;
	for (const Network &network : service.sources) {
		const char *quote = network.address.is_ipv4() ? "" : "\""; // YAML may split at a colon
		sources += text(sources.empty() ? "" : ", ", quote, format_network(network), quote);
	}
	return entry + (sources.empty() ? "}" : text(", sources: [", sources, "]}"));
}

} // namespace neuwerk::daemon
