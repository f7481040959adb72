// Asks the kernel and resolv.conf anew each time: leases and routes change.
#include "daemon/gossip/exemptions.h"

#include "cluster/enrolment/enrolment.h"
#include "daemon/host/host.h"
#include "daemon/host/netlink.h"
#include "daemon/host/packet_way.h"

#include <algorithm>
#include <sstream>

namespace neuwerk::daemon {

namespace {

void add_interfaces(std::vector<Exemption> &to, const Config &config)
{
	std::vector<std::string> names;
	std::ranges::transform(config.dataplane.ports, std::back_inserter(names),
			       &dataplane::PortSpec::interface);
	// The clients of a data port can be blocked, whoever else sits among them.
	const bool has_own_port = !config.management_interface.empty() &&
				  std::ranges::count(names, config.management_interface) == 0;
	if (has_own_port)
		names.push_back(config.management_interface);
	for (const PortFacts &port : read_facts(names).value_or(Facts())) {
		if (const auto gateway =
			    port.index ? kernel_routes().gateway_on(port.index, true, IpFamily::ipv4)
				       : std::nullopt;
		    gateway && *gateway)
			add_exemption(to, format_address(**gateway), "a gateway");
		if (has_own_port && port.interface == config.management_interface)
			for (const PortAddress &address : port.addresses)
				to.push_back({address.network(), "the management network"});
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
	if (const auto read = parse_ipv4(address.substr(0, address.find(':'))))
		to.push_back({Network::around(*read, read->bit_count()), std::move(why)});
}

std::vector<Exemption> exemptions_of_host(const Config &config, Files &files)
{
	std::vector<Exemption> found;
	for (const std::string &address : cluster::addresses_of_this_host())
		add_exemption(found, address, "an address of this node");
	add_interfaces(found, config);
	add_name_servers(found, files);
	for (const names::Upstream &upstream : config.dns.proxy.upstreams)
		add_exemption(found, format_address(upstream.endpoint.address),
			      "an upstream of the DNS proxy");
	if (config.subscription)
		for (const std::string &parent : config.subscription->parents)
			add_exemption(found, parent, "a control plane");
	for (const FabricConfig &fabric : config.gossip.fabrics)
		for (const FabricAddress &peer : fabric.peers)
			add_exemption(found, peer.host, "a member of fabric " + fabric.name);
	for (const Network &network : config.gossip.never_blocked)
		found.push_back({network, "in blocks.never"});
	return found;
}

} // namespace neuwerk::daemon
