// Declares and validates the section `dns` of config.yaml.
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
	if (!written.starts_with(scheme) && written.contains("://"))
		return refuse(text('\'', written, "' is not ADDRESS:PORT or tls://ADDRESS:PORT#NAME"));
	if (!written.starts_with(scheme))
		return parse_server(written, DnsConfig::port).transform(plain);
	const std::size_t mark = std::min(written.find('#'), written.size());
	auto upstream =
		parse_server(written.substr(scheme.size(), mark - scheme.size()), tls_port).transform(plain);
	if (!upstream && hosts::looks_like_name(written.substr(scheme.size(), mark - scheme.size())) &&
	    !written.contains('['))
		return refuse(text('\'', written, "' needs the server's address: write tls://ADDRESS#NAME"));
	if (!upstream)
		return upstream;
	const auto name = mark == written.size() ? format_address(upstream->endpoint.address)
						 : parse_host_name(written.substr(mark + 1));
	return name.transform([&](const std::string &read) {
		return names::Upstream{upstream->endpoint, read};
	});
}

std::string format_upstream(const names::Upstream &upstream)
{
	const std::string endpoint = format_endpoint(upstream.endpoint);
	const bool is_named = upstream.tls_name != format_address(upstream.endpoint.address);
	return upstream.tls_name.empty() ? endpoint
					 : text("tls://", endpoint, is_named ? '#' + upstream.tls_name : "");
}

std::string upstream_list(const names::Settings &proxy, names::UpstreamSet wanted)
{
	std::vector<names::Upstream> upstreams;
	for (std::size_t index = 0; index < proxy.upstreams.size(); index++)
		if (wanted >> index & 1)
			upstreams.push_back(proxy.upstreams[index]);
	return yaml_scalars(upstreams, format_upstream);
}

KeyValue upstreams_value(std::vector<names::Upstream> &out)
{
	return setting::list(out, names::upstream_limit_count, "upstreams", parse_upstream, format_upstream);
}

// A domain includes its subdomains, so ".corp.example" and "*.corp.example" mean the same.
Result<std::string> parse_domain(const std::string &written)
{
	return hosts::parse_name(written.substr(written.starts_with("*.") ? 2 : written.starts_with('.')));
}

ConfigKeys domain_keys(names::Domain &domain, names::Settings &proxy)
{
	// clang-format off
	return {
		{"dns.domains[].names", setting::list(domain.names, domain_limit_count, "domains", parse_domain), "A name includes its subdomains, and the longest name wins.", {.fallback = "required"}},
		{"dns.domains[].upstreams", upstreams_value(proxy.upstreams).shows(upstream_list(proxy, domain.upstreams)), "Resolvers for these names, written as in `dns.upstreams`.", {.fallback = "`dns.upstreams`"}},
		{"dns.domains[].allow_private_answers", setting::flag(domain.allows_private_answers), "Allows private addresses in the answers for these names.", {.fallback = "`dns.allow_private_answers`"}},
	};
	// clang-format on
}

void read_domain(ConfigReader &section, DnsConfig &out)
{
	names::Domain domain{.allows_private_answers = out.allows_private_answers};
	std::vector<names::Upstream> &all = out.proxy.upstreams;
	const std::size_t first = all.size();
	read_keys(section, domain_keys(domain, out.proxy), "dns.domains[].");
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

Result<std::string> parse_fabric_name(const Config &config, const std::string &written)
{
	if (written != "none" && std::ranges::count(config.gossip.fabrics, written, &FabricConfig::name) == 0)
		return refuse(text("this node is in no fabric named '", written,
				   "': use a configured fabric, or none"));
	return written == "none" ? "" : written;
}

void check_dns(ConfigReader &dns, Config &config)
{
	const auto &out = config.of<DnsConfig>();
	if (out.sweep_period_s >= out.idle_s)
		dns.refuse("grant_sweep_secs",
			   text(out.sweep_period_s, " is not below grant_idle_secs, ", out.idle_s,
				": a grant could expire between two sweeps of its flows"));
	if (out.proxy.upstreams.size() <= names::all_upstreams_limit_count &&
	    out.proxy.default_upstreams() == 0 &&
	    (dns.has("close") || !out.bind.empty() || out.resolvers.redirects_dns ||
	     !out.site_resolvers.empty() || !out.proxy.domains.empty()))
		dns.refuse("upstreams", "missing: the DNS proxy needs at least one upstream");
	if (out.proxy.upstreams.empty() && !out.targets.empty())
		config.warnings.emplace_back(
			"dns.target_ips has no effect: without dns.upstreams there is no DNS proxy");
	for (const names::Upstream &upstream : out.proxy.upstreams) {
		config.dns_upstreams.push_back(upstream.endpoint.address);
		if (std::ranges::count(out.bind, upstream.endpoint) != 0)
			dns.refuse("upstreams",
				   format_endpoint(upstream.endpoint) +
					   " is in dns.bind: the proxy would forward queries to itself");
	}
}

// Some defaults come from other sections.
void read_dns(ConfigReader &top, Config &config)
{
	auto &out = config.of<DnsConfig>();
	if (config.grant_sweep_alias_s != 0)
		out.sweep_period_s = config.grant_sweep_alias_s;
	if (config.grant_idle_alias_s != 0) {
		out.idle_s = config.grant_idle_alias_s;
		out.sweep_period_s = std::min(out.sweep_period_s, out.idle_s / 2);
	}
	out.fabric = config.gossip.fabrics.empty() ? "" : config.gossip.fabrics.front().name;
	top.section("dns", [&](ConfigReader &dns) {
		read_keys(dns, dns_keys(config), "dns.");
		check_dns(dns, config);
	});
	if (out.proxy.upstreams.empty())
		out.fabric.clear();
	if (out.allows_private_answers)
		out.resolvers.private_domains.emplace_back();
	for (const names::Domain &domain : out.proxy.domains)
		std::ranges::copy(domain.names, std::back_inserter(out.resolvers.private_domains));
}

ConfigKeys close_keys(DnsConfig &out)
{
	const auto close_doh = [&out](bool closes) {
		if (!closes)
			return;
		out.proxy.closed_names.assign(std::begin(doh_names), std::end(doh_names));
		for (const char *network : doh_networks)
			out.resolvers.closed_doh.push_back(parse_network(network).value());
	};
	// clang-format off
	return {
		{"dns.close.dns", setting::flag(out.resolvers.closes_dns), "Drops traffic to other resolvers on port 53, even if the policy allows it."},
		{"dns.close.dot", setting::flag(out.resolvers.closes_dot), "Drops traffic to other resolvers on port 853 (DNS over TLS), even if the policy allows it."},
		{"dns.close.doh", setting::flag(close_doh), "Denies the names of the DNS over HTTPS (DoH) resolvers that Chromium and Firefox offer, and Firefox's canary domain. It also drops port 443 to the addresses that Chromium lists for them. `neuwerkctl config explain` prints the list.", {.fallback = "`false`"}},
		{"dns.close.doh_names", setting::list(out.proxy.closed_names, list_limit_count, "names", parse_host_name), "Names of additional DoH resolvers to block. A name includes its subdomains.", {.aliases = {"dns.close.doh"}}},
		{"dns.close.doh_networks", setting::list(out.resolvers.closed_doh, list_limit_count, "networks", parse_network, format_network), "Networks of additional DoH resolvers to block.", {.aliases = {"dns.close.doh"}}},
		{"dns.close.ech", setting::flag(out.proxy.strips_ech), "Removes `ech=` (Encrypted Client Hello) from HTTPS records, so that clients send the server name in clear text. The proxy always does this if the policy has `hosts` or a strict rule, and `check_server_names` is enabled."},
	};
	// clang-format on
}

} // namespace

ConfigKeys dns_keys(Config &config)
{
	static names::Domain default_domain;
	auto &out = config.of<DnsConfig>();
	names::Settings &proxy = out.proxy;
	const bool is_off = proxy.upstreams.empty();
	const auto parse_bind = [](const std::string &written) {
		return parse_server(written, DnsConfig::port);
	};
	std::vector<std::string> domains;
	for (names::Domain &domain : proxy.domains)
		domains.push_back(yaml_entry(domain_keys(domain, proxy)));
	const auto add_domain = [&out](ConfigReader &domain) { read_domain(domain, out); };
	const auto deny_answer = [](names::DenyAnswer answer) {
		return std::pair(std::string(names::deny_answer_names[static_cast<int>(answer)]), answer);
	};
	using enum names::DenyAnswer;
	// clang-format off
	return join_keys({{
		{"dns", setting::mapping().read_by([&config](ConfigReader &top, auto) { read_dns(top, config); }), ""},
		{"dns.upstreams", upstreams_value(proxy.upstreams).shows(upstream_list(proxy, proxy.default_upstreams())), "Upstream resolvers, in order of preference. An entry is `ADDRESS`, `ADDRESS:PORT`, or `tls://ADDRESS:PORT#NAME` for DNS over TLS (default port 853). Without `#NAME`, the certificate must contain the address.", {.otherwise = "no DNS proxy"}},
	}, hidden_if(is_off, {
		{"dns.upstream_timeout_ms", setting::number(proxy.upstream_timeout_ms, 1, 30'000), "Timeout for each upstream."},
		{"dns.upstream_ca", setting::path(proxy.upstream_ca), "PEM file with the CA certificates for DNS over TLS.", {.fallback = "the system trust store", .otherwise = "the system's"}},
		{"dns.randomize_case", setting::flag(proxy.randomizes_case), "Randomises the letter case of upstream queries, which makes spoofing harder. An upstream that changes the case three times in a row is served without this check."},
		{"dns.deny_answer", setting::choice(proxy.deny_answer, {deny_answer(nxdomain), deny_answer(refused), deny_answer(nodata)}), "Response to a denied query."},
		{"dns.client_queries_per_second", setting::number(proxy.client_queries_per_second, 0, 1'000'000), "Rate limit for each client, with a burst of twice this value. 0 disables the limit."},
		{"dns.cache_mib", setting::number(proxy.cache_mib, 0, 4096), "Cache size in MiB. 0 disables the cache."},
		{"dns.serve_stale_secs", setting::number(proxy.serve_stale_s, 0, day_s), "How long after its TTL a cached answer is served while the upstreams fail."},
		{"dns.bind", setting::list(out.bind, address_limit_count, "addresses", parse_bind, format_endpoint), "Listen addresses, each with an optional port. The default includes IPv6 addresses if `dataplane.ipv6` is on.", {.fallback = "port 53 on the addresses of the inside ports and the management interface", .otherwise = "inside ports and management interface", .after = "dns.randomize_case"}},
		{"dns.target_ips", setting::list(out.targets, address_limit_count, "IPv4 addresses", parse_ipv4, format_address), "Port 53 of these addresses is reachable under any policy. The proxy listens on those that belong to this host. Queries to the others are forwarded unfiltered and open no addresses, unless `dns.redirect` is on.", {.after = "dns.bind"}},
		{"dns.grant_idle_secs", setting::number(out.idle_s, 1, day_s), "How long an address stays open after its TTL, and after its last flow.", {.aliases = {"dataplane.dns_allowlist_idle_secs"}}},
		{"dns.grant_sweep_secs", setting::number(out.sweep_period_s, 1, 3600), "Interval at which expired grants are removed. It must be less than `grant_idle_secs`.", {.aliases = {"dataplane.dns_allowlist_gc_interval_secs"}}},
		{"dns.allow_private_answers", setting::flag(out.allows_private_answers), "Allows answers with loopback addresses, link-local addresses and addresses in `policy.internal_cidr`. It also lets every wildcard and feed open private addresses. Prefer to set it for [one domain](../policy/dns-proxy.md#internal-domains).", {.after = "dns.site_resolvers"}},
		{"dns.protected_networks", setting::list(out.protected_networks, list_limit_count, "networks", parse_network, format_network), "Additional networks whose addresses are removed from answers, so that no hostname opens them.", {.after = "dns.allow_private_answers"}},
		{"dns.grant_refresh_secs", setting::number(out.refresh_s, 0, 365 * day_s), "How long after its last use a grant is [refreshed](../policy/dns.md#what-an-answer-opens). 0 disables all refreshing."},
		{"dns.prefetch_queries_per_second", setting::number(out.prefetch_queries_per_second, 0, 2000), "Rate limit for the lookups of [exact names under `any_resolver`](../policy/any-resolver.md#other-protocols). 0 disables these lookups."},
		{"dns.redirect", setting::flag(out.resolvers.redirects_dns), "[Redirects](../policy/dns.md#clients-that-use-another-resolver) queries for other resolvers to the proxy."},
		{"dns.site_resolvers", setting::list(out.site_resolvers, list_limit_count, "networks", parse_network, format_network), "Addresses or networks of [resolvers that ask for other clients](../policy/dns.md#clients-that-use-another-resolver)."},
		{"dns.domains", setting::entries(domain_limit_count, add_domain).shows(yaml_list(domains)), "[Internal domains](../policy/dns-proxy.md#internal-domains), which can have their own upstreams. Wildcards and feeds may open private addresses for their names.", {.after = "dns.grant_refresh_secs"}},
	}), domain_keys(default_domain, proxy), hidden_if(is_off, {
		{"dns.check_server_names", setting::flag(out.resolvers.checks_server_names), "Enables the [TLS server name check](../policy/dns.md#server-names)."},
	}), hidden_if(is_off, close_keys(out)), hidden_if(is_off, {
		{"dns.fabric", setting::parsed(out.fabric, "name or `none`", std::bind_front(parse_fabric_name, std::cref(config))).shows(out.fabric.empty() ? "none" : yaml_scalar(out.fabric)), "Fabric over which nodes share grants. `none` disables sharing.", {.fallback = "the first [fabric](#fabrics)", .after = "dns.check_server_names"}},
		{"dns.grant_wait_ms", setting::number(proxy.grant_wait_ms, 0, 2000), "Timeout for an answer that [waits for the other gateways](../policy/dns.md#several-gateways) of the zone. 0 sends answers at once."},
	})});
	// clang-format on
}

} // namespace neuwerk::daemon
