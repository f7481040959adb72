// Declares and validates the keys of the proxy.
#include "features/service_plane/proxy_config.h"

#include "abi/proxy.h"
#include "base/text.h"
#include "policy/injection.h"
#include "policy/model/rule_traits.h"

#include <netinet/in.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t proxy_thread_limit_count = 1024;
constexpr const char *fixed_limits = "the proxy has fixed limits and no pool";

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

Result<std::string> parse_secret_parameter(const std::string &written)
{
	const std::size_t equals = written.find('=');
	if (equals == std::string::npos || !is_plain_name(written.substr(0, equals)) ||
	    !policy::is_plain_word(written.substr(equals + 1)))
		return refuse("must be the names of a secret and of a query parameter, as in maps-key=key");
	return written;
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

void warn_if_insecure(Config &config)
{
	if (!config.of<ProxyConfig>().verifies_upstream)
		config.warnings.emplace_back(
			"tls_intercept.upstream_verify: insecure makes clients accept any server certificate "
			"on intercepted connections; use proxy.upstream_ca for a private CA");
}

void settle_port(ConfigReader &section, Config &config)
{
	const std::uint16_t port = config.of<ProxyConfig>().port;
	if (port == 0)
		return;
	if (config.dataplane.ports.empty())
		return section.refuse("port", "this node has no data ports");
	open_explicit_port(section, config, port);
	if (config.dns_upstreams.empty())
		config.warnings.emplace_back(
			"proxy.port: without dns.upstreams, the proxy serves only requests for IP addresses");
}

} // namespace

ConfigKeys proxy_keys(Config &config)
{
	auto &out = config.of<ProxyConfig>();
	const auto read_ports = [&out](ConfigReader &section, auto) { read_http_ports(section, out); };
	const auto format_port = [](std::uint16_t port) { return text(port); };
	// clang-format off
	return join_keys({{
		{"proxy", setting::mapping().checked_by([&config](ConfigReader &section) { settle_port(section, config); }), ""},
		{"proxy.port", setting::port(out.port), "TCP port of the [explicit proxy](ports.md#explicit-proxy), for clients that have `HTTPS_PROXY` set."},
		{"proxy.http_ports", KeyValue{"ports", setting::number(1, UINT16_MAX).schema}.list(NW_HTTP_PORT_LIMIT).read_by(read_ports).shows(yaml_scalars(out.http_ports, format_port)), "On these ports, the Host of plain HTTP is checked under a rule with `hosts`. `[]` turns the check off."},
		{"proxy.deny_response", setting::choice(out.answers_forbidden, {{"reset", false}, {"forbidden", true}}), "With `forbidden`, a denied HTTP request gets a 403 that names the rule, and a failed server a 502 with the cause. The explicit port always answers so. Under a rule with only `hosts`, the page names no rule, and only the first request of a connection gets it."},
		{"proxy.upstream_ca", setting::path(out.upstream_ca), "PEM file of CAs that servers may use besides the system's CAs. It may hold a missing intermediate. The file has at most 2 MiB."},
	}, upstream_keys(out.upstream), {
		{"proxy.log_queries", setting::flag(out.logs_queries), "The [access log](logs.md#requests) includes queries, which often contain tokens."},
		{"proxy.secret_parameters", setting::list(out.secret_parameters, policy::injection_limit_count, "entries", parse_secret_parameter), "Each entry is `SECRET=PARAMETER`. The injection rules of that secret also replace their placeholder in that [query parameter](../policy/secrets.md#query-parameters)."},
		{"proxy.threads", setting::number(out.threads, 1, proxy_thread_limit_count), "Threads that serve connections.", {.otherwise = "one per CPU"}},
		{"proxy.binary", setting::path(out.binary), "Path of `neuwerk-proxy`.", {.otherwise = "next to neuwerkd"}},
		{"tls_intercept", setting::mapping().checked_by([&config](ConfigReader &) { warn_if_insecure(config); }), ""},
		{"tls_intercept.upstream_verify", setting::choice(out.verifies_upstream, {{"insecure", false}, {"strict", true}}), "With `insecure`, the proxy accepts any server certificate on intercepted connections."},
		{"tls_intercept.io_timeout_secs", setting::anything(), fixed_limits, {.status = KeyStatus::ignored}},
		{"tls_intercept.listen_backlog", setting::anything(), fixed_limits, {.status = KeyStatus::ignored}},
		{"tls_intercept.h2", setting::anything(), fixed_limits, {.status = KeyStatus::ignored}},
	}});
	// clang-format on
}

Result<> check_proxy(const Config &config)
{
	const auto &proxy = config.of<ProxyConfig>();
	for (const HostCaConfig &each : proxy.upstream.host_cas)
		NW_TRY(read_ca_file("proxy.host_cas", each.path, host_ca_limit_bytes));
	if (proxy.upstream_ca.empty())
		return {};
	return read_ca_file("proxy.upstream_ca", proxy.upstream_ca, upstream_ca_limit_bytes)
		.transform([](const std::string &) {});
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
