// Declares the section `balancer`, and derives a host service and the listeners of the DNS proxy from it.
#include "features/balancer/balancer_config.h"

#include "base/text.h"
#include "features/dns/dns_config.h"
#include "features/service_plane/proxy_config.h"

#include <netinet/in.h>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t balancer_address_limit_count = 16;
constexpr std::uint32_t drain_limit_s = 3600;

Result<Address> parse_balancer_address(const Config &config, const std::string &written)
{
	auto address = NW_TRY(parse_address(written));
	const bool is_group = address.is_ipv4() ? address.to_ipv4() >> 28 >= 0xe : address.bytes()[0] == 0xff;
	if (is_group || address.is_unspecified() || address.is_loopback() || address.is_link_local())
		return refuse(text('\'', written, "' is not a routable unicast address"));
	if (!address.is_ipv4() && !config.dataplane.ipv6)
		return refuse("an IPv6 address needs dataplane.ipv6: true");
	if (std::ranges::count(config.of<BalancerAddresses>().all, address) != 0)
		return refuse(text('\'', written, "' is listed twice"));
	if (std::ranges::count(configured_external_addresses(config.dataplane), address) != 0)
		return refuse(text('\'', written, "' is a NAT address, which only one node can use"));
	return address;
}

// The probe port is admitted on the data ports, so it must not lead to another listener.
std::string_view other_user_of(std::uint16_t port, const Config &config)
{
	if (port == (config.http.bind ? config.http.bind->port : HttpConfig::default_port))
		return "the API";
	if (port == (config.metrics.bind ? config.metrics.bind->port : MetricsConfig::default_port))
		return "the metrics listener";
	if (config.admin && port == config.admin->bind.port)
		return "the admin listener";
	if (port == config.of<ProxyConfig>().port)
		return "the explicit proxy";
	return port == DnsConfig::port ? "the DNS proxy" : "";
}

void admit_probes(ConfigReader &section, Config &config)
{
	const auto &balancer = config.of<BalancerConfig>();
	if (balancer.probe_sources.empty())
		return section.refuse("",
				      "probe_port needs probe_sources: the networks that probes come from");
	if (const std::string_view user = other_user_of(balancer.probe_port, config); !user.empty())
		return section.refuse("probe_port", text(user, " uses port ", balancer.probe_port));
	if (!config.dataplane.ipv6 && !are_ipv4(balancer.probe_sources))
		return section.refuse("probe_sources", "an IPv6 source needs dataplane.ipv6: true");
	const dataplane::HostService service{
		.protocol = IPPROTO_TCP, .port = balancer.probe_port, .sources = balancer.probe_sources};
	std::vector<dataplane::HostService> &services = config.dataplane.host_services;
	if (std::ranges::count(services, service) == 0)
		services.push_back(service);
	if (!dataplane::host_services_fit(services))
		section.refuse("probe_port", "it needs an entry of dataplane.host_services, which is full");
}

void settle_balancer(ConfigReader &section, Config &config)
{
	const auto &balancer = config.of<BalancerConfig>();
	const std::vector<Address> &addresses = config.of<BalancerAddresses>().all;
	if (!section.finish())
		return;
	if (config.dataplane.ports.empty() && (balancer.probe_port != 0 || !addresses.empty()))
		return section.refuse("", "probe_port and addresses need dataplane.ports");
	if (balancer.drain_on_stop_s != 0 && balancer.drain_on_stop_s < balancer.drain_delay_s)
		return section.refuse(
			"drain_on_stop_secs",
			text("it must be at least drain_delay_secs, which is ", balancer.drain_delay_s));
	if (balancer.probe_port != 0)
		admit_probes(section, config);
	else if (!balancer.probe_sources.empty())
		section.refuse("probe_sources", "it needs probe_port");
	std::ranges::copy(addresses, std::back_inserter(config.of<DnsConfig>().virtual_addresses));
}

} // namespace

ConfigKeys balancer_keys(Config &config)
{
	auto &balancer = config.of<BalancerConfig>();
	auto &addresses = config.of<BalancerAddresses>().all;
	const auto settle = [&config](ConfigReader &section) { settle_balancer(section, config); };
	const auto address = [&config](const std::string &written) {
		return parse_balancer_address(config, written);
	};
	// clang-format off
	return {
		{"balancer", setting::mapping().checked_by(settle), ""},
		{"balancer.probe_port", setting::port(balancer.probe_port), "Port of a plain HTTP listener on all addresses, which answers only `/ready/dataplane`. It needs no entry in `dataplane.host_services`.", {.fallback = "none"}},
		{"balancer.probe_sources", setting::list(balancer.probe_sources, NW_HOST_SOURCE_LIMIT, "networks", parse_network, format_network), "Networks that may use the probe port. `probe_port` needs at least one."},
		{"balancer.addresses", setting::list(addresses, balancer_address_limit_count, "addresses", address, format_address), "Addresses that all nodes behind the balancer share. The node answers probes and DNS queries there. It never uses them for SNAT, and answers no ARP for them on a data port."},
		{"balancer.drain_delay_secs", setting::number(balancer.drain_delay_s, 0, drain_limit_s), "Time that the balancer needs to notice a failing probe. A drain lasts at least this long."},
		{"balancer.drain_idle_secs", setting::number(balancer.drain_idle_s, 0, drain_limit_s), "A drain does not wait for a flow that has been idle for this long. With 0, it waits for every open TCP connection."},
		{"balancer.drain_on_stop_secs", setting::number(balancer.drain_on_stop_s, 0, drain_limit_s), "Makes `neuwerkd` drain for at most this long before it stops. With 0, it stops at once."},
	};
	// clang-format on
}

} // namespace neuwerk::daemon
