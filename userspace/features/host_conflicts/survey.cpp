// Lists container bridges, and asks the host firewall about each service for clients.
#include "features/host_conflicts/survey.h"

#include "base/helper/helper.h"
#include "base/text.h"
#include "controller/host/lockout.h"
#include "controller/supervision/run_command.h"
#include "features/host_conflicts/firewall.h"
#include "features/service_plane/proxy_config.h"

#include <arpa/nameser.h>
#include <ifaddrs.h>

#include <algorithm>
#include <set>

namespace neuwerk::daemon {

namespace {

// A bridge without containers has no carrier yet, and counts too.
std::set<std::string> container_bridges(const Config &config)
{
	std::set<std::string> names;
	ifaddrs *all = nullptr;
	if (getifaddrs(&all) != 0)
		return names;
	for (const ifaddrs *each = all; each; each = each->ifa_next)
		if (each->ifa_addr && each->ifa_addr->sa_family == AF_INET &&
		    is_container_link(each->ifa_name))
			names.insert(each->ifa_name);
	freeifaddrs(all);
	names.erase(config.management_interface);
	for (const dataplane::PortSpec &port : config.dataplane.ports)
		names.erase(port.interface);
	return names;
}

void add_firewall_warnings(const Config &config, ClientServices services, HostSurvey &found)
{
	std::vector<std::pair<std::string, InputTraffic>> needed;
	for (const dataplane::PortSpec &port : config.dataplane.ports) {
		if (port.side == NW_SIDE_OUTSIDE)
			continue;
		if (services.has_dns)
			needed.push_back({"the DNS proxy", {port.interface, "udp", NS_DEFAULTPORT}});
		if (const std::uint16_t proxy_port = config.of<ProxyConfig>().port)
			needed.push_back({"proxy.port", {port.interface, "tcp", proxy_port}});
		if (services.has_interception)
			needed.push_back({"intercepted connections", {port.interface, "tcp"}});
	}
	if (needed.empty())
		return;
	const std::string ruleset = list_firewall().output;
	for (const auto &[service, traffic] : needed)
		for (const std::string &table : tables_that_drop(ruleset, traffic, config.dataplane.ipv6)) {
			found.warnings.push_back(text("the host firewall (nftables table ", table,
						      ") appears to block ", service, " on ",
						      traffic.interface, ": add `iifname ", traffic.interface,
						      " accept` to its input chain, or run `ufw allow in on ",
						      traffic.interface, '`'));
			if (!traffic.port && found.interception_warning.empty())
				found.interception_warning = found.warnings.back();
		}
}

} // namespace

CommandOutput list_firewall()
{
	return helper::is_connected() ? helper::call(helper::RunCommand{helper::Command::list_firewall})
						.value_or(CommandOutput())
				      : run_command({"nft", "--terse", "--stateless", "list", "ruleset"});
}

HostSurvey survey_host(const Config &config, ClientServices services)
{
	HostSurvey found;
	if (config.dataplane.ports.empty())
		return found;
	for (const std::string &bridge : container_bridges(config))
		found.warnings.push_back(text(
			"containers and VMs behind ", bridge,
			" lose their network, because Neuwerk turns off kernel forwarding: add `{interface: ",
			bridge,
			", side: inside}` to dataplane.ports, and allow their traffic in the policy"));
	add_firewall_warnings(config, services, found);
	return found;
}

std::vector<std::string> survey_host_conflicts(const Config &config, ClientServices services)
{
	return survey_host(config, services).warnings;
}

} // namespace neuwerk::daemon
