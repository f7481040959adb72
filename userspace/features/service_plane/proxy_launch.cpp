// Builds the arguments of neuwerk-proxy, and chooses the source of its connections.
#include "features/service_plane/proxy_launch.h"

#include "base/helper/helper.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "controller/config/proxy_ports.h"
#include "controller/config/proxy_socket.h"
#include "controller/host/host_before.h"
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

std::vector<const DataPortState *> explicit_ports_of(const Config &config, const Facts &facts)
{
	std::vector<const DataPortState *> ports;
	for (std::size_t i = 0; config.of<ProxyConfig>().port != 0 && i < facts.size(); i++)
		if (config.dataplane.ports[i].side != NW_SIDE_OUTSIDE && facts[i].index != 0)
			ports.push_back(&facts[i]);
	return ports;
}

} // namespace

PollerProcess proxy_process_of(const Config &config, std::vector<std::string> command, std::string tag)
{
	return {std::move(command),
		config.paths.run + "/proxy.lock",
		proxy_socket_of(config),
		{helper::Program::proxy, std::move(tag)}};
}

std::string proxy_binary_of(const Config &config)
{
	return program_path(config.of<ProxyConfig>().binary, "neuwerk-proxy");
}

std::vector<std::string> proxy_command_of(const Config &config, const Facts &facts, const std::string &tag)
{
	const auto &proxy = config.of<ProxyConfig>();
	std::vector<std::string> command{
		proxy_binary_of(config), "--bpffs",   config.paths.bpffs,           "--run",
		config.paths.run,        "--threads", text(thread_count_of(proxy)), "--hold-syns",
		"--keep-client-address"};
	if (!proxy.upstream_ca.empty())
		command.insert(command.end(), {"--upstream-ca", proxy.upstream_ca});
	if (const auto [first, count] = proxy_ports_of(config.dataplane); count != 0)
		command.insert(command.end(),
			       {"--first-source-port", text(first), "--source-ports", text(count)});
	if (proxy.port != 0)
		command.insert(command.end(), {"--port", text(proxy.port)});
	for (const DataPortState *port : explicit_ports_of(config, facts))
		command.insert(command.end(), {"--interface", port->interface});
	command.insert(command.end(),
		       {"--log-level", std::string(log::name(config.log_level)), "--tag", tag});
	return command;
}

ProxyLaunch proxy_launch_of(const Config &config, const Facts &facts, const ProxyLaunch &previous)
{
	const auto &proxy = config.of<ProxyConfig>();
	const std::string path = proxy_binary_of(config), pins = helper::pins_of(config.paths.bpffs);
	const std::string binary = binary_identity(helper::Program::proxy, path);
	const std::string libraries = previous.binary == binary
					      ? previous.libraries
					      : libraries_identity(helper::Program::proxy, path);
	std::string tag = text(binary, ',', libraries, ',', file_identity(pins + "/proxy_listeners"), ',',
			       proxy.threads, ',', proxy.port, ',', file_identity(pins + "/config"));
	if (const auto [first, count] = proxy_ports_of(config.dataplane); count != 0)
		tag += text(',', first, '+', count);
	for (const DataPortState *port : explicit_ports_of(config, facts))
		tag += text(',', port->index);
	return {proxy_process_of(config, {}, tag), binary.empty() ? "" : tag, binary, libraries};
}

// TIME-WAIT would use up the proxy's source ports for one busy server. The kernel reuses such a port only
// with TCP timestamps, so their number is limited too. Beyond that limit, a closed socket is freed at once.
void limit_time_wait(const Config &config, Files &files)
{
	constexpr int time_wait_part = 4;
	const int own_count = proxy_ports_of(config.dataplane).count;
	const int socket_count = (own_count != 0 ? own_count : NW_HOST_PORT_COUNT) / time_wait_part;
	HostBefore before(files, config.paths.state, false);
	const auto changed = before.change("/proc/sys/net/ipv4/tcp_tw_reuse", "1").and_then([&](bool) {
		return before.change("/proc/sys/net/ipv4/tcp_max_tw_buckets", text(socket_count));
	});
	if (!changed)
		log::warning("the proxy may run out of source ports: " + changed.error().what);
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
