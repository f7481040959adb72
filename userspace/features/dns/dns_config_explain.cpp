// Writes the section `dns` for `config explain`.
#include "features/dns/dns_config.h"

#include "base/text.h"
#include "controller/config/section.h"

namespace neuwerk::daemon {

namespace {

std::string upstream_list(const names::Settings &proxy, names::UpstreamSet wanted)
{
	std::vector<names::Upstream> upstreams;
	for (std::size_t index = 0; index < proxy.upstreams.size(); index++)
		if (wanted >> index & 1)
			upstreams.push_back(proxy.upstreams[index]);
	return yaml_scalars(upstreams, [](const names::Upstream &each) {
		const std::string endpoint = format_endpoint(each.endpoint);
		const bool is_named = each.tls_name != format_address(each.endpoint.address);
		return each.tls_name.empty() ? endpoint
					     : text("tls://", endpoint, is_named ? '#' + each.tls_name : "");
	});
}

std::string domain_list(const names::Settings &proxy)
{
	std::string items;
	for (const names::Domain &domain : proxy.domains)
		items += text(items.empty() ? "" : ", ", "{names: ", yaml_scalars(domain.names),
			      ", upstreams: ", upstream_list(proxy, domain.upstreams),
			      ", allow_private_answers: ", yaml_boolean(domain.allows_private_answers), '}');
	return text('[', items, ']');
}

} // namespace

void explain_dns(ConfigPage &page, const Config &config)
{
	const auto &dns = config.of<DnsConfig>();
	const names::Settings &proxy = dns.proxy;
	page.line("dns.upstreams", upstream_list(proxy, proxy.default_upstreams()), {}, "no DNS proxy");
	if (proxy.upstreams.empty())
		return;
	page.line("dns.upstream_timeout_ms", text(proxy.upstream_timeout_ms));
	page.line("dns.upstream_ca", yaml_or_null(proxy.upstream_ca), {}, "the system's");
	page.line("dns.randomize_case", yaml_boolean(proxy.randomizes_case));
	page.line("dns.bind", yaml_scalars(dns.bind, format_endpoint), {},
		  "inside ports and management interface");
	page.line("dns.target_ips", yaml_scalars(dns.targets, format_address));
	page.line("dns.deny_answer", names::deny_answer_names[static_cast<int>(proxy.deny_answer)]);
	page.line("dns.client_queries_per_second", text(proxy.client_queries_per_second));
	page.line("dns.cache_mib", text(proxy.cache_mib));
	page.line("dns.serve_stale_secs", text(proxy.serve_stale_s));
	page.line("dns.grant_idle_secs", text(dns.idle_s), {"dataplane.dns_allowlist_idle_secs"});
	page.line("dns.grant_sweep_secs", text(dns.sweep_period_s),
		  {"dataplane.dns_allowlist_gc_interval_secs"});
	page.line("dns.grant_refresh_secs", text(dns.refresh_s));
	page.line("dns.domains", domain_list(proxy));
	page.line("dns.redirect", yaml_boolean(dns.resolvers.redirects_dns));
	page.line("dns.site_resolvers", yaml_scalars(dns.site_resolvers, format_network));
	page.line("dns.allow_private_answers", yaml_boolean(dns.allows_private_answers));
	page.line("dns.protected_networks", yaml_scalars(dns.protected_networks, format_network));
	page.line("dns.check_server_names", yaml_boolean(dns.resolvers.checks_server_names));
	page.line("dns.fabric", dns.fabric.empty() ? "none" : yaml_scalar(dns.fabric));
	page.line("dns.close.dns", yaml_boolean(dns.resolvers.closes_dns));
	page.line("dns.close.dot", yaml_boolean(dns.resolvers.closes_dot));
	page.line("dns.close.doh_names", yaml_scalars(proxy.closed_names), {"dns.close.doh"});
	page.line("dns.close.doh_networks", yaml_scalars(dns.resolvers.closed_doh, format_network),
		  {"dns.close.doh"});
	page.line("dns.close.ech", yaml_boolean(proxy.strips_ech));
}

} // namespace neuwerk::daemon
