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

void check_service_port(ConfigReader &entry, HostService &out)
{
	const bool has_port = entry.has("port");
	out.is_remote = entry.has("from_port");
	if (out.is_remote && (has_port || out.protocol != IPPROTO_UDP || out.is_dhcp))
		entry.refuse("from_port", has_port ? "port and from_port need separate entries"
						   : "from_port is valid only for udp");
	else if (out.protocol == 0)
		entry.refuse("", text("proto is missing: ", service_protocols));
	else if (!out.is_remote && takes_port(out) != has_port)
		entry.refuse("", has_port ? service_protocol_name(out) + " has no port" : "port is missing");
}

void check_service_sources(ConfigReader &entry, const HostService &out)
{
	const bool has_sources = entry.has("sources");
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

ConfigKeys service_keys(HostService &out)
{
	const auto read_protocol = [&out](const std::string &name) {
		return read_service_protocol(name, out);
	};
	// clang-format off
	return {
		{"dataplane.host_services[].proto", setting::string(std::string(service_protocols)).parsed_by(read_protocol).shows(service_protocol_name(out)), "Protocol of the service.", {.fallback = "required"}},
		{"dataplane.host_services[].port", setting::port(out.port), "Port on this host. `tcp` and `udp` need it, and the other protocols have none.", {.is_hidden = !takes_port(out) || out.is_remote}},
		{"dataplane.host_services[].from_port", setting::port(out.port).then([&out](ConfigReader &entry) { check_service_port(entry, out); }), "Replaces `port` for `udp`, and admits packets from this remote port. It serves [servers that reply from another address](../network/host.md#outbound-connections-from-the-host).", {.is_hidden = !takes_port(out) || !out.is_remote}},
		{"dataplane.host_services[].side", side_value(out.side), "Restricts the entry to the ports of this side.", {.fallback = "all ports", .is_hidden = out.side == NW_SIDE_BOTH}},
		{"dataplane.host_services[].sources", setting::list(out.sources, NW_HOST_SOURCE_LIMIT, "networks", parse_network, format_network), "Restricts the entry to these IPv4 or IPv6 sources.", {.fallback = "all sources", .is_hidden = out.sources.empty()}},
	};
	// clang-format on
}

void read_host_service(ConfigReader &entry, DataplaneConfig &out)
{
	HostService &service = out.host_services.emplace_back();
	read_keys(entry, service_keys(service), "dataplane.host_services[].");
	check_service_sources(entry, service);
	for (const char *key : {"side", "sources"}) // An empty template variable must not open the service.
		if (entry.is_null(key))
			entry.refuse(key, "the value is missing: remove the key to lift this restriction");
	if (const std::string fault = fault_of_service(service, out); !fault.empty())
		entry.refuse("", fault);
}

} // namespace

ConfigKeys host_service_keys(DataplaneConfig &out)
{
	static HostService default_service{};
	std::vector<std::string> shown;
	std::ranges::transform(out.host_services, std::back_inserter(shown), format_host_service);
	const auto read = [&out](ConfigReader &entry) { read_host_service(entry, out); };
	// clang-format off
	return join_keys({{
		{"dataplane.host_services", setting::entries(NW_HOST_SERVICE_LIMIT, read).shows(yaml_list(shown)), "[Services of this host](../network/host.md) that stay reachable on the data ports, such as `{proto: tcp, port: 22}`. SNAT never allocates their ports."},
	}, service_keys(default_service)});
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
	HostService shown = service;
	return yaml_entry(service_keys(shown));
}

} // namespace neuwerk::daemon
