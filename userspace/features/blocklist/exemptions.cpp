// Reads the kernel's state and resolv.conf on every call, because leases and routes change.
#include "features/blocklist/exemptions.h"

#include "base/node_endpoint.h"
#include "cluster/enrolment/enrolment.h"
#include "controller/host/host.h"
#include "controller/host/netlink.h"
#include "controller/host/packet_route.h"
#include "base/netlink/tables.h"

#include <net/if.h>

#include <algorithm>
#include <sstream>

namespace neuwerk::daemon {

namespace {

void add_interfaces(std::vector<Exemption> &to, const Config &config)
{
	std::vector<std::string> names;
	std::ranges::transform(config.dataplane.ports, std::back_inserter(names),
			       &dataplane::PortSpec::interface);
	// The clients on a data port can be blocked, even if management shares their network.
	const bool has_own_port = !config.management_interface.empty() &&
				  std::ranges::count(names, config.management_interface) == 0;
	if (has_own_port)
		names.push_back(config.management_interface);
	for (const std::string &name : names) {
		const std::uint32_t index = if_nametoindex(name.c_str());
		if (index == 0)
			continue;
		for (const IpFamily family : {IpFamily::ipv4, IpFamily::ipv6})
			if (const auto gateway = kernel_routes().gateway_on(index, true, family);
			    gateway && *gateway)
				add_exemption(to, format_address(**gateway), "a gateway");
		for (const std::uint8_t family : {AF_INET, AF_INET6})
			for (const auto &own : netlink::list_addresses(index, family)
						       .value_or(std::vector<netlink::InterfaceAddress>()))
				if (family == AF_INET6 &&
				    own.address.is_link_local()) // Every link has this prefix.
					add_exemption(to, format_address(own.address),
						      "an address of this node");
				else if (has_own_port && name == config.management_interface)
					to.push_back({Network::around(own.address, own.prefix_length),
						      "the management network"});
	}
}

void add_name_servers(std::vector<Exemption> &to, Files &files)
{
	for (const char *path : {"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"}) {
		std::istringstream lines(files.read(path).value_or(""));
		for (std::string line; std::getline(lines, line);) {
			std::string keyword, address;
			std::istringstream(line) >> keyword >> address;
			if (keyword == "nameserver")
				add_exemption(to, address, "a name server of this node");
		}
	}
}

} // namespace

void add_exemption(std::vector<Exemption> &to, std::string_view address, std::string why)
{
	auto read = parse_address(address.substr(0, address.find('%')));
	if (const auto endpoint = parse_node_endpoint(address); !read && endpoint)
		read = parse_address(endpoint->host);
	if (read)
		to.push_back({Network::around(*read, read->bit_count()), std::move(why)});
}

std::vector<Exemption> exemptions_of_host(const Config &config, Files &files)
{
	std::vector<Exemption> found;
	for (const std::string &address : cluster::addresses_of_this_host())
		add_exemption(found, address, "an address of this node");
	add_interfaces(found, config);
	add_name_servers(found, files);
	for (const Address &upstream : config.dns_upstreams)
		add_exemption(found, format_address(upstream), "an upstream of the DNS proxy");
	if (config.subscription)
		for (const std::string &parent : config.subscription->parents)
			add_exemption(found, parent, "a control plane");
	for (const FabricConfig &fabric : config.gossip.fabrics)
		for (const FabricAddress &peer : fabric.peers)
			add_exemption(found, peer.host, "a member of fabric " + fabric.name);
	for (const Network &network : config.of<BlocklistConfig>().never_blocked)
		found.push_back({network, "in blocks.never"});
	return found;
}

} // namespace neuwerk::daemon
