// Validates and explains the keys of the proxy.
#include "features/service_plane/proxy_config.h"

#include "abi/proxy.h"
#include "base/text.h"
#include "policy/model/rule_traits.h"

#include <netinet/in.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t proxy_thread_limit_count = 1024;

void read_choice(ConfigReader &section, std::string_view key, std::string_view off, std::string_view on,
		 bool &out)
{
	section.scalar(key, [&](const std::string &written) -> Result<> {
		if (written != off && written != on)
			return refuse(text('\'', written, "' is neither ", off, " nor ", on));
		out = written == on;
		return {};
	});
}

void read_http_ports(ConfigReader &section, ProxyConfig &out)
{
	std::vector<std::uint16_t> ports;
	const auto read_port = [&](const std::string &written) -> Result<> {
		const std::uint64_t port = parse_number(written, UINT16_MAX).value_or(0);
		if (port == 0)
			return refuse(text('\'', written, "' is not a port from 1 to 65535"));
		ports.push_back(static_cast<std::uint16_t>(port));
		return {};
	};
	if (section.scalars("http_ports", NW_HTTP_PORT_LIMIT, read_port))
		out.http_ports = std::move(ports);
}

// A one-arm port has no inside of its own, so only the internal networks are admitted there.
void open_explicit_port(ConfigReader &section, Config &config, std::uint16_t port)
{
	const bool is_one_arm =
		std::ranges::count(config.dataplane.ports, NW_SIDE_BOTH, &dataplane::PortSpec::side) != 0;
	dataplane::HostService service{.protocol = IPPROTO_TCP, .port = port, .side = NW_SIDE_INSIDE};
	if (is_one_arm) {
		service.side = NW_SIDE_BOTH;
		service.sources = config.policy.internal;
	}
	std::vector<dataplane::HostService> &services = config.dataplane.host_services;
	if (std::ranges::any_of(services, [&](const dataplane::HostService &each) {
		    return each.protocol == IPPROTO_TCP && each.port == port && !each.is_remote;
	    }))
		return;
	services.push_back(service);
	if (is_one_arm && (service.sources.empty() || service.sources.size() > NW_HOST_SOURCE_LIMIT))
		section.refuse("port",
			       "a one-arm port does not tell clients from the Internet: set "
			       "policy.internal_cidr to at most 16 networks, or list this port with its "
			       "sources in dataplane.host_services");
	else if (!dataplane::host_services_fit(services))
		section.refuse("port", "it needs an entry of dataplane.host_services, which is full");
}

void read_earlier_keys(ConfigReader &section, Config &config)
{
	bool &verifies = config.of<ProxyConfig>().verifies_upstream;
	read_choice(section, "upstream_verify", "insecure", "strict", verifies);
	if (!verifies)
		config.warnings.emplace_back(
			"tls_intercept.upstream_verify: insecure makes clients accept any server certificate "
			"on "
			"intercepted connections; use proxy.upstream_ca for a private CA");
	for (const char *key : {"io_timeout_secs", "listen_backlog", "h2"}) {
		if (section.has(key))
			config.warnings.push_back(
				text("tls_intercept.", key,
				     " has no effect: the proxy has fixed limits and no pool"));
		section.pass_over(key);
	}
}

} // namespace

void read_proxy(ConfigReader &top, Config &config)
{
	auto &out = config.of<ProxyConfig>();
	top.section("proxy", [&](ConfigReader &section) {
		std::uint32_t port = 0;
		section.number("port", port, 1, UINT16_MAX);
		out.port = static_cast<std::uint16_t>(port);
		read_http_ports(section, out);
		read_choice(section, "deny_response", "reset", "forbidden", out.answers_forbidden);
		read_path(section, "upstream_ca", out.upstream_ca);
		read_upstream(section, out.upstream);
		section.boolean("log_queries", out.logs_queries);
		section.number("threads", out.threads, 1, proxy_thread_limit_count);
		read_path(section, "binary", out.binary);
		if (out.port != 0 && config.dataplane.ports.empty())
			section.refuse("port", "this node has no data ports");
		else if (out.port != 0)
			open_explicit_port(section, config, out.port);
	});
	if (out.port != 0 && config.dns_upstreams.empty())
		config.warnings.emplace_back(
			"proxy.port: without dns.upstreams, the proxy serves only requests for IP addresses");
	top.section("tls_intercept", [&](ConfigReader &section) { read_earlier_keys(section, config); });
}

void explain_proxy(ConfigPage &page, const Config &config)
{
	const auto &proxy = config.of<ProxyConfig>();
	std::vector<std::string> ports;
	ports.reserve(proxy.http_ports.size());
	for (const std::uint16_t port : proxy.http_ports)
		ports.push_back(text(port));
	page.line("proxy.port", proxy.port == 0 ? "null" : text(proxy.port));
	page.line("proxy.http_ports", yaml_list(ports));
	page.line("proxy.deny_response", proxy.answers_forbidden ? "forbidden" : "reset");
	page.line("proxy.upstream_ca", yaml_or_null(proxy.upstream_ca));
	explain_upstream(page, proxy.upstream);
	page.line("proxy.log_queries", yaml_boolean(proxy.logs_queries));
	page.line("proxy.threads", proxy.threads == 0 ? "null" : text(proxy.threads), {}, "one per CPU");
	page.line("proxy.binary", yaml_or_null(proxy.binary), {}, "next to neuwerkd");
	page.line("tls_intercept.upstream_verify", proxy.verifies_upstream ? "strict" : "insecure");
}

Result<> check_proxy(const Config &config)
{
	const auto &proxy = config.of<ProxyConfig>();
	for (const HostCaConfig &each : proxy.upstream.host_cas)
		if (const auto pem = read_ca_file("proxy.host_cas", each.path, host_ca_limit_bytes); !pem)
			return tl::unexpected(pem.error());
	if (proxy.upstream_ca.empty())
		return {};
	return read_ca_file("proxy.upstream_ca", proxy.upstream_ca, upstream_ca_limit_bytes)
		.map([](const std::string &) {});
}

ProxyUse proxy_use_of(const model::Policy &policy)
{
	ProxyUse use;
	for (const model::SourceGroup &group : policy.source_groups)
		for (const model::Rule &rule : group.rules) {
			use.needs_proxy |= rule.match.tls || group.takes_any_resolver;
			use.terminates |= intercepts(rule) || group.takes_any_resolver;
			use.intercepts |= intercepts(rule);
		}
	return use;
}

} // namespace neuwerk::daemon
