// Reads and validates the section `dns` of config.yaml.
#include "features/dns/dns_config.h"

#include "base/host_name.h"
#include "base/text.h"
#include "controller/config/section.h"
#include "features/dns/doh_resolvers.h"
#include "policy/hosts/syntax/entry.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t address_limit_count = 16, domain_limit_count = 64, list_limit_count = 4096;
constexpr std::uint16_t tls_port = 853;
constexpr std::uint32_t day_s = 86'400;

// With or without its port.
Result<Endpoint> parse_server(const std::string &written, std::uint16_t port)
{
	const auto address = parse_address(written);
	auto endpoint = address ? Endpoint{*address, port} : parse_endpoint(written);
	if (endpoint && endpoint->address.is_unspecified())
		return refuse(text('\'', written, "' is a wildcard address: use a specific address"));
	return endpoint;
}

// 192.0.2.1:53, or tls://192.0.2.1:853#dns.example.net
Result<names::Upstream> parse_upstream(const std::string &written)
{
	constexpr std::string_view scheme = "tls://";
	const auto plain = [](const Endpoint &endpoint) { return names::Upstream{endpoint}; };
	if (!written.starts_with(scheme) && written.find("://") != std::string::npos)
		return refuse(text('\'', written, "' is not ADDRESS:PORT or tls://ADDRESS:PORT#NAME"));
	if (!written.starts_with(scheme))
		return parse_server(written, DnsConfig::port).map(plain);
	const std::size_t mark = std::min(written.find('#'), written.size());
	auto upstream =
		parse_server(written.substr(scheme.size(), mark - scheme.size()), tls_port).map(plain);
	if (!upstream && hosts::looks_like_name(written.substr(scheme.size(), mark - scheme.size())) &&
	    written.find('[') == std::string::npos)
		return refuse(text('\'', written, "' needs the server's address: write tls://ADDRESS#NAME"));
	if (!upstream)
		return upstream;
	const auto name = mark == written.size() ? format_address(upstream->endpoint.address)
						 : parse_host_name(written.substr(mark + 1));
	return name.map([&](const std::string &read) { return names::Upstream{upstream->endpoint, read}; });
}

template <typename Item, typename Parse>
void read_items(ConfigReader &section, std::string_view key, std::size_t limit, std::vector<Item> &out,
		const Parse &parse)
{
	section.scalars(key, limit, [&](const std::string &written) {
		return parse(written).map([&](const Item &item) { out.push_back(item); });
	});
}

void read_close(ConfigReader &close, DnsConfig &out)
{
	close.boolean("dns", out.resolvers.closes_dns);
	close.boolean("dot", out.resolvers.closes_dot);
	bool closes_doh = false;
	close.boolean("doh", closes_doh);
	if (closes_doh) {
		out.proxy.closed_names.assign(std::begin(doh_names), std::end(doh_names));
		for (const char *network : doh_networks)
			out.resolvers.closed_doh.push_back(parse_network(network).value());
	}
	read_items(close, "doh_names", list_limit_count, out.proxy.closed_names, parse_host_name);
	read_items(close, "doh_networks", list_limit_count, out.resolvers.closed_doh, parse_network);
	close.boolean("ech", out.proxy.strips_ech);
}

void read_proxy(ConfigReader &dns, names::Settings &out)
{
	read_items(dns, "upstreams", names::upstream_limit_count, out.upstreams, parse_upstream);
	dns.number("upstream_timeout_ms", out.upstream_timeout_ms, 1, 30'000);
	read_path(dns, "upstream_ca", out.upstream_ca);
	dns.boolean("randomize_case", out.randomizes_case);
	dns.scalar("deny_answer", [&](const std::string &written) -> Result<> {
		const auto *found = std::ranges::find(names::deny_answer_names, written);
		out.deny_answer =
			static_cast<names::DenyAnswer>(found - std::begin(names::deny_answer_names));
		return found != std::end(names::deny_answer_names)
			       ? Result<>()
			       : refuse(text('\'', written, "' is not nxdomain, refused or nodata"));
	});
	dns.number("client_queries_per_second", out.client_queries_per_second, 0, 1'000'000);
	dns.number("cache_mib", out.cache_mib, 0, 4096);
	dns.number("serve_stale_secs", out.serve_stale_s, 0, day_s);
}

// A domain includes its subdomains, so ".corp.example" and "*.corp.example" mean the same.
Result<std::string> parse_domain(const std::string &written)
{
	return hosts::parse_name(written.substr(written.starts_with("*.") ? 2 : written.starts_with('.')));
}

void read_domain(ConfigReader &section, DnsConfig &out)
{
	names::Domain domain{.allows_private_answers = out.allows_private_answers};
	read_items(section, "names", domain_limit_count, domain.names, parse_domain);
	std::vector<names::Upstream> &all = out.proxy.upstreams;
	const std::size_t first = all.size();
	read_items(section, "upstreams", names::upstream_limit_count, all, parse_upstream);
	section.boolean("allow_private_answers", domain.allows_private_answers);
	if (domain.names.empty())
		section.refuse("names", "missing: list at least one domain");
	for (const names::Domain &earlier : out.proxy.domains)
		if (const auto twice = std::ranges::find_first_of(domain.names, earlier.names);
		    twice != domain.names.end())
			section.refuse("names", *twice + " is in an earlier entry");
	if (all.size() > names::all_upstreams_limit_count)
		return section.refuse("upstreams", text("all lists together may have ",
							names::all_upstreams_limit_count, " upstreams"));
	for (std::size_t index = first; index < all.size(); index++)
		domain.upstreams |= names::UpstreamSet{1} << index;
	out.proxy.domains.push_back(std::move(domain));
}

void read_fabric(ConfigReader &dns, Config &config)
{
	const std::vector<FabricConfig> &fabrics = config.gossip.fabrics;
	config.of<DnsConfig>().fabric = fabrics.empty() ? "" : fabrics.front().name;
	dns.scalar("fabric", [&](const std::string &written) -> Result<> {
		config.of<DnsConfig>().fabric = written == "none" ? "" : written;
		return written == "none" || std::ranges::count(fabrics, written, &FabricConfig::name) != 0
			       ? Result<>()
			       : refuse(text("this node is in no fabric named '", written,
					     "': use a configured fabric, or none"));
	});
}

} // namespace

void read_dns(ConfigReader &top, Config &config)
{
	DnsConfig &out = config.of<DnsConfig>();
	if (config.grant_sweep_alias_s != 0)
		out.sweep_period_s = config.grant_sweep_alias_s;
	if (config.grant_idle_alias_s != 0) {
		out.idle_s = config.grant_idle_alias_s;
		out.sweep_period_s = std::min(out.sweep_period_s, out.idle_s / 2);
	}
	top.section("dns", [&](ConfigReader &dns) {
		read_proxy(dns, out.proxy);
		read_items(dns, "bind", address_limit_count, out.bind,
			   [](const std::string &written) { return parse_server(written, DnsConfig::port); });
		read_items(dns, "target_ips", address_limit_count, out.targets, parse_ipv4);
		dns.number("grant_idle_secs", out.idle_s, 1, day_s);
		dns.number("grant_sweep_secs", out.sweep_period_s, 1, 3600);
		dns.boolean("allow_private_answers", out.allows_private_answers);
		read_items(dns, "protected_networks", list_limit_count, out.protected_networks,
			   parse_network);
		dns.number("grant_refresh_secs", out.refresh_s, 0, 365 * day_s);
		dns.boolean("redirect", out.resolvers.redirects_dns);
		read_items(dns, "site_resolvers", list_limit_count, out.site_resolvers, parse_network);
		const bool has_default_upstream = !out.proxy.upstreams.empty();
		dns.sections("domains", domain_limit_count,
			     [&](ConfigReader &domain) { read_domain(domain, out); });
		dns.boolean("check_server_names", out.resolvers.checks_server_names);
		dns.section("close", [&](ConfigReader &close) { read_close(close, out); });
		read_fabric(dns, config);
		if (out.sweep_period_s >= out.idle_s)
			dns.refuse("grant_sweep_secs",
				   text(out.sweep_period_s, " is not below grant_idle_secs, ", out.idle_s,
					": a grant could expire between two sweeps of its flows"));
		if (!has_default_upstream &&
		    (dns.has("close") || !out.bind.empty() || out.resolvers.redirects_dns ||
		     !out.site_resolvers.empty() || !out.proxy.domains.empty()))
			dns.refuse("upstreams", "missing: the DNS proxy needs at least one upstream");
		if (out.proxy.upstreams.empty() && !out.targets.empty())
			config.warnings.emplace_back(
				"dns.target_ips has no effect: without dns.upstreams there is no DNS proxy");
		for (const names::Upstream &upstream : out.proxy.upstreams)
			if (std::ranges::count(out.bind, upstream.endpoint) != 0)
				dns.refuse(
					"upstreams",
					format_endpoint(upstream.endpoint) +
						" is in dns.bind: the proxy would forward queries to itself");
	});
	if (out.proxy.upstreams.empty())
		out.fabric.clear();
	for (const names::Upstream &upstream : out.proxy.upstreams)
		config.dns_upstreams.push_back(upstream.endpoint.address);
}

} // namespace neuwerk::daemon
