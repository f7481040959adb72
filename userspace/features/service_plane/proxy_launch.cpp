// Builds the arguments of neuwerk-proxy, and chooses the source of its connections.
#include "features/service_plane/proxy_launch.h"

#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "controller/config/proxy_ports.h"
#include "controller/config/proxy_socket.h"
#include "controller/supervision/program_files.h"
#include "features/service_plane/proxy_config.h"

#include <sched.h>

namespace neuwerk::daemon {

namespace {

std::uint32_t thread_count_of(const ProxyConfig &proxy)
{
	cpu_set_t cpus{};
	if (proxy.threads != 0 || sched_getaffinity(0, sizeof cpus, &cpus) != 0)
		return std::max(proxy.threads, 1U);
	return static_cast<std::uint32_t>(CPU_COUNT(&cpus));
}

std::vector<std::string> inside_ports_of(const Config &config)
{
	std::vector<std::string> names;
	for (const dataplane::PortSpec &port : config.dataplane.ports)
		if (port.side != NW_SIDE_OUTSIDE)
			names.push_back(port.interface);
	return names;
}

} // namespace

PollerProcess proxy_process_of(const Config &config, std::vector<std::string> command)
{
	return {std::move(command), config.paths.run + "/proxy.lock", proxy_socket_of(config)};
}

ProxyLaunch proxy_launch_of(const Config &config, const Facts &facts, const ProxyLaunch &previous)
{
	const auto &proxy = config.of<ProxyConfig>();
	const PathsConfig &paths = config.paths;
	std::vector<std::string> command{program_path(proxy.binary, "neuwerk-proxy"),
					 "--bpffs",
					 paths.bpffs,
					 "--run",
					 paths.run,
					 "--threads",
					 text(thread_count_of(proxy)),
					 "--hold-syns",
					 "--keep-client-address"};
	const std::string binary_version = file_identity(command.front());
	const std::string libraries =
		previous.binary == binary_version ? previous.libraries : libraries_identity(command.front());
	std::string tag =
		text(binary_version, ',', libraries, ',', file_identity(paths.bpffs + "/proxy_listeners"),
		     ',', proxy.threads, ',', proxy.port, ',', file_identity(paths.bpffs + "/config"));
	if (!proxy.upstream_ca.empty())
		command.insert(command.end(), {"--upstream-ca", proxy.upstream_ca});
	if (const auto [first, count] = proxy_ports_of(config.dataplane); count != 0) {
		command.insert(command.end(),
			       {"--first-source-port", text(first), "--source-ports", text(count)});
		tag += text(',', first, '+', count);
	}
	if (proxy.port != 0)
		command.insert(command.end(), {"--port", text(proxy.port)});
	for (std::size_t i = 0; proxy.port != 0 && i < facts.size(); i++)
		if (config.dataplane.ports[i].side != NW_SIDE_OUTSIDE && facts[i].index != 0) {
			command.insert(command.end(), {"--interface", facts[i].interface});
			tag += text(',', facts[i].index);
		}
	command.insert(command.end(),
		       {"--log-level", std::string(log::name(config.log_level)), "--tag", tag});
	return {proxy_process_of(config, std::move(command)), binary_version.empty() ? "" : tag,
		binary_version, libraries};
}

v1::ProxySettings proxy_settings_of(const Config &config, const Facts &facts)
{
	const auto &proxy = config.of<ProxyConfig>();
	v1::ProxySettings settings;
	settings.set_verifies_upstream(proxy.verifies_upstream);
	settings.set_answers_forbidden(proxy.answers_forbidden);
	settings.set_logs_queries(proxy.logs_queries);
	for (const std::string &entry : proxy.secret_parameters)
		settings.add_secret_parameters(entry);
	settings.set_has_parent(!proxy.upstream.parent.address.host.empty());
	for (const std::string &entry : proxy.upstream.parent.exceptions)
		settings.add_parent_exceptions(entry);
	for (std::string &name : inside_ports_of(config))
		settings.add_inside_devices(std::move(name));
	settings.set_egress_device(outside_port(config.dataplane).interface);
	if (const auto dataplane = settings_of(config.dataplane, facts);
	    dataplane && !dataplane->external.empty())
		settings.set_source_ipv4(format_address(dataplane->external.front()));
	for (std::string &address : cluster::addresses_of_this_host())
		settings.add_own_addresses(std::move(address));
	return settings;
}

steering::SteeredPorts steered_ports_of(const Config &config)
{
	const DataplaneConfig &dataplane = config.dataplane;
	const bool has_untranslated_ipv4 =
		dataplane.snat_mode == NW_SNAT_NONE || !dataplane.nat.exempt.empty() ||
		std::ranges::any_of(dataplane.uplinks, &UplinkNat::is_untranslated);
	steering::SteeredPorts ports;
	for (const dataplane::PortSpec &port : dataplane.ports) {
		if (port.side != NW_SIDE_OUTSIDE || has_untranslated_ipv4)
			ports.ipv4.push_back(port.interface);
		if (port.side != NW_SIDE_OUTSIDE || dataplane.ipv6)
			ports.ipv6.push_back(port.interface);
	}
	return ports;
}

} // namespace neuwerk::daemon
