// config.yaml in its canonical form, with the origin of each value: file, flag or default.
#include "daemon/config/config_distribution.h"
#include "daemon/config/config_sections.h"

#include "base/text.h"
#include "crypto/crypto.h"

#include <arpa/inet.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t comment_column = 48;

// A YAML scalar that the parser reads back as `value`, also inside a list.
std::string scalar(const std::string &value)
{
	constexpr std::string_view plain =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_./-";
	const bool is_null = value.empty() || value == "null" || value == "Null" || value == "NULL";
	if (!is_null && value[0] != '-' && value.find_first_not_of(plain) == std::string::npos)
		return value;
	std::string quoted = "\"";
	for (const char c : value) {
		if (c == '"' || c == '\\')
			quoted += '\\';
		if (static_cast<unsigned char>(c) < 0x20) {
			constexpr const char *digits = "0123456789abcdef";
			quoted += text("\\x", digits[c >> 4 & 1], digits[c & 15]);
			continue;
		}
		quoted += c;
	}
	return quoted + '"';
}

std::string list(const std::vector<std::string> &items)
{
	std::string out = "[";
	for (const std::string &item : items)
		out += (out.size() > 1 ? ", " : "") + item;
	return out + ']';
}

std::string list_of_scalars(std::vector<std::string> items)
{
	std::ranges::transform(items, items.begin(), scalar);
	return list(items);
}

// null: the key as it is when it is absent.
std::string or_null(const std::string &value)
{
	return value.empty() ? "null" : scalar(value);
}

std::string or_null(const std::optional<Endpoint> &endpoint)
{
	return endpoint ? scalar(format_endpoint(*endpoint)) : "null";
}

std::string boolean(bool value)
{
	return value ? "true" : "false";
}

// The page, line by line; sections open and close as the paths ask.
class Page {
public:
	explicit Page(const ConfigReader::Written &written) : written_(written) {}

	// `aliases`: other names under which the file or the command line may have given this key, the
	// strongest first. `otherwise` says what an absent key means, where its value does not.
	void line(const std::string &path, const std::string &value,
		  const std::vector<std::string> &aliases = {}, const std::string &otherwise = {})
	{
		const std::string name = open_sections(path);
		std::string out = text(std::string(2 * open_.size(), ' '), name, ": ", value);
		out.resize(std::max(out.size() + 1, comment_column), ' ');
		out_ += text(out, "# ", origin(path, aliases, otherwise), '\n');
	}
	[[nodiscard]] std::string text_of() const
	{
		return out_;
	}

private:
	// Its last part, under the headings of the others.
	std::string open_sections(const std::string &path)
	{
		std::vector<std::string> parts(1);
		for (const char c : path)
			if (c == '.')
				parts.emplace_back();
			else
				parts.back() += c;
		const std::string name = parts.back();
		parts.pop_back();
		const auto common = std::ranges::mismatch(open_, parts).in1 - open_.begin();
		open_.resize(static_cast<std::size_t>(common));
		while (open_.size() < parts.size()) {
			out_ += text(std::string(2 * open_.size(), ' '), parts[open_.size()], ":\n");
			open_.push_back(parts[open_.size()]);
		}
		return name;
	}
	[[nodiscard]] std::string origin(const std::string &path, const std::vector<std::string> &aliases,
					 const std::string &otherwise) const
	{
		for (const std::string &alias : aliases) {
			if (alias.starts_with("--"))
				return text("flag ", alias);
			if (const auto found = written_.find(alias); found != written_.end())
				return text("file, line ", found->second, alias == path ? "" : ", as ",
					    alias == path ? "" : alias);
		}
		if (const auto found = written_.find(path); found != written_.end())
			return text("file, line ", found->second);
		return otherwise.empty() ? "default" : text("default: ", otherwise);
	}

	const ConfigReader::Written &written_;
	std::vector<std::string> open_; // the sections that the next line stands in
	std::string out_;
};

void add_policy(Page &page, const Config &config)
{
	page.line("version", "1");
	page.line("bootstrap.management_interface", or_null(config.management_interface), {},
		  "none, the listeners are on 127.0.0.1");
	page.line("policy.default", config.policy.default_allow ? "allow" : "deny");
	page.line("policy.dns_binding", config.policy.binds_strictly ? "strict" : "loose");
	std::vector<std::string> internal;
	for (const Network &network : config.policy.internal)
		internal.push_back(format_network(network));
	page.line("policy.internal_cidr", internal.empty() ? "null" : list_of_scalars(internal), {},
		  "networks of the inside ports");
	page.line("policy.file", or_null(config.policy.file), {}, "none");
}

std::string port_words(const dataplane::PortSpec &port)
{
	return text("{interface: ", scalar(port.interface), ", side: ", side_name(port.side),
		    ", mode: ", mode_name(port.mode), port.zero_copy ? ", zero_copy: true" : "", '}');
}

std::string snat_words(const DataplaneConfig &config)
{
	if (config.snat_mode == NW_SNAT_STATIC)
		return format_address(config.snat_address);
	return config.snat_mode == NW_SNAT_NONE ? "none" : "auto";
}

void add_timeouts(Page &page, const nw_timeouts &timeouts)
{
	const std::string at = "dataplane.timeouts.";
	// Our key wins over the reference's, as in the parser.
	const auto either = [&](const char *key, std::uint32_t value, const char *of_reference) {
		page.line(at + key, text(value), {at + key, text("dataplane.", of_reference)});
	};
	page.line(at + "tcp_established_secs", text(timeouts.tcp_established_s));
	either("tcp_half_open_secs", timeouts.tcp_half_open_s,
	       "flow_incomplete_tcp_syn_sent_idle_timeout_secs");
	either("tcp_transitory_secs", timeouts.tcp_transitory_s, "flow_incomplete_tcp_idle_timeout_secs");
	page.line(at + "tcp_closing_secs", text(timeouts.tcp_closing_s));
	either("udp_secs", timeouts.udp_s, "idle_timeout_secs");
	page.line(at + "udp_dns_secs", text(timeouts.udp_dns_s));
	either("icmp_secs", timeouts.icmp_s, "idle_timeout_secs");
}

void add_dataplane(Page &page, const DataplaneConfig &config)
{
	std::vector<std::string> ports, services;
	std::ranges::transform(config.ports, std::back_inserter(ports), port_words);
	std::ranges::transform(config.host_services, std::back_inserter(services), format_host_service);
	page.line("dataplane.ports", list(ports), {"bootstrap.data_interface"});
	page.line("dataplane.snat", snat_words(config));
	add_timeouts(page, config.timeouts);
	page.line("dataplane.host_services", list(services));
	page.line("dataplane.ipv6", boolean(config.ipv6));
	page.line("dataplane.allow_lockout", boolean(config.allow_lockout));
	page.line("dataplane.flow_lines", text(config.sizes.flow_lines));
	page.line("dataplane.flow_lines_max", text(config.sizes.flow_lines_max));
	page.line("dataplane.policy_nodes", text(config.sizes.policy_nodes));
	page.line("dataplane.policy_decisions", text(config.sizes.policy_decisions));
	page.line("dataplane.miss_rate.per_second", text(config.misses_per_second));
	page.line("dataplane.miss_rate.burst", text(config.miss_burst));
	page.line("dataplane.events_per_second", text(config.events_per_second));
	page.line("dataplane.run_poller", boolean(config.run_poller));
	page.line("dataplane.poller_binary", or_null(config.poller_binary), {}, "next to neuwerkd");
}

void add_listeners(Page &page, const Config &config)
{
	page.line("http.bind", or_null(config.http.bind), {}, "port 8443 of the management address");
	page.line("http.advertise", or_null(config.http.advertise), {}, "http.bind");
	page.line("http.external_url", or_null(config.http.external_url), {}, "https://<advertise>");
	page.line("http.tls_dir", scalar(config.http.tls_directory));
	page.line("http.cert_path", or_null(config.http.certificate_path), {}, "in tls_dir");
	page.line("http.key_path", or_null(config.http.key_path), {}, "in tls_dir");
	page.line("http.ca_path", or_null(config.http.ca_path), {}, "in tls_dir");
	page.line("http.tls_san", list_of_scalars(config.http.tls_names));
	page.line("metrics.bind", or_null(config.metrics.bind), {}, "port 8080 of the management address");
	page.line("metrics.allow_public_bind", boolean(config.metrics.allow_public_bind));
	page.line("api.policy_body_max_mib", text(config.policy_body_max_mib));
	page.line("api.routing.enabled", boolean(config.passes_requests), {"http.routing.enabled"});
	if (const std::string &fabric = config.gossip.routing_fabric; !fabric.empty()) {
		page.line("api.routing.type", "cluster", {"http.routing.type"});
		page.line("api.routing.cluster.name", scalar(fabric), {"http.routing.cluster.name"});
	}
	page.line("admin.enabled", boolean(config.admin.has_value()));
	if (config.admin) {
		page.line("admin.bind", scalar(format_address(config.admin->bind.address)));
		page.line("admin.port", text(config.admin->bind.port));
		page.line("admin.tls", boolean(config.admin->has_tls));
	}
	page.line("storage.free_space_min_mib", text(config.free_space_min_mib));
	page.line("paths.state", scalar(config.paths.state));
	page.line("paths.run", scalar(config.paths.run));
	page.line("paths.socket", scalar(config.paths.socket));
	page.line("paths.bpffs", scalar(config.paths.bpffs));
}

// Other names of cluster.store.<key>: the flag when it was given, then the short spelling.
std::vector<std::string> names_of(const char *key, const char *flag, bool has_flag)
{
	const std::string short_name = text("cluster.", key);
	return has_flag ? std::vector<std::string>{flag, short_name} : std::vector<std::string>{short_name};
}

void add_distribution(Page &page, const Config &config)
{
	const char *dialect = config.subscription ? "cluster.data_plane." : "cluster.control_plane.";
	const auto line = [&](const std::string &key, const std::string &value, const char *otherwise = "") {
		page.line("cluster.distribution." + key, value, {dialect + key}, otherwise);
	};
	const auto listener = [&](const std::string &at, const StreamListenerConfig &given) {
		line(at + "address", scalar(format_endpoint(given.bind)));
		line(at + "skew_policy", given.serves_previous_minor ? "n_minus_1" : "same_minor");
		line(at + "require_node_uri", boolean(given.requires_node_uri));
	};
	const auto tls = [&](const char *ca_key, const StreamTlsConfig &given) {
		line("tls.enabled", "true");
		line("tls.cert_file", or_null(given.certificate), "from the cluster's CA");
		line("tls.key_file", or_null(given.key));
		line(ca_key, or_null(given.ca));
	};
	if (config.publication) {
		listener("", config.publication->listener);
		tls("tls.client_ca_file", config.publication->tls);
	}
	if (!config.subscription)
		return;
	const SubscriptionConfig &given = *config.subscription;
	line("address", list_of_scalars(given.parents));
	line("peers", list_of_scalars(given.neighbours));
	tls("tls.ca_file", given.tls);
	line("join_seed", list_of_scalars(given.join_seeds));
	line("token_path", scalar(given.token_path));
	line("cache_dir", scalar(given.cache_directory));
	line("node_id", or_null(given.node_id), "the certificate's, else cache_dir/node_id");
	line("signing_key", or_null(crypto::to_base64(given.signing_key)),
	     "the first that a control plane shows");
	line("boot_policy", or_null(given.boot_policy), "everything is denied");
	line("retry_interval", format_interval(given.retry_interval));
	line("heartbeat_interval", format_interval(given.heartbeat_interval));
	line("max_offline", format_interval(given.max_offline), "no limit");
	line("relay.enabled", boolean(given.relay.has_value()));
	if (given.relay) {
		listener("relay.", *given.relay);
		line("relay.advertise", or_null(given.relay_advertise));
	}
}

void add_cluster(Page &page, const Config &config)
{
	if (!config.cluster) {
		page.line("cluster.role", config.subscription ? "data_plane" : "standalone");
		add_distribution(page, config);
		return;
	}
	const ClusterConfig &cluster = *config.cluster;
	const ClusterFlags &flags = config.flags;
	const auto line = [&](const char *key, const std::string &value, const char *flag = "",
			      bool has_flag = false, const char *otherwise = "") {
		page.line(text("cluster.store.", key), value, names_of(key, flag, has_flag), otherwise);
	};
	page.line("cluster.role", "control_plane", {}, "a key or a flag below makes this node a member");
	line("bind", scalar(format_endpoint(cluster.bind)), "--cluster-bind", flags.bind.has_value());
	line("join_bind", scalar(format_endpoint(join_bind_of(cluster))), "--cluster-join-bind",
	     flags.join_bind.has_value(), "the port after bind's");
	line("advertise", scalar(cluster.advertise), "--cluster-advertise", flags.advertise.has_value(),
	     "bind");
	line("allow_loopback", boolean(cluster.allow_loopback));
	line("join_seed", list_of_scalars(cluster.join_seeds), "--join", !flags.join_seeds.empty(),
	     "none, this node founds the cluster unless it is enrolled");
	line("data_dir", scalar(cluster.data_directory), "--cluster-data-dir",
	     flags.data_directory.has_value());
	line("node_id_path", scalar(cluster.node_id_path), "--node-id-path", flags.node_id_path.has_value());
	line("token_path", scalar(cluster.token_path), "--bootstrap-token-path",
	     flags.token_path.has_value());
	line("migrate_from_local", boolean(cluster.migrate_from_local));
	line("migrate_force", boolean(cluster.migrate_force));
	line("migrate_verify", boolean(cluster.migrate_verify));
	line("profile", std::string(profile_name(cluster.profile)));
	page.line("cluster.certificate_life_s", text(cluster.certificate_life_s));
	add_distribution(page, config);
	page.line("integration.membership.min_voters", text(cluster.min_voters));
	page.line("integration.membership.desired_voters", text(cluster.desired_voters), {},
		  "3, or min_voters where that is more");
}

std::string address_words(const FabricConfig &fabric)
{
	const auto word = [](const char *key, const std::optional<FabricAddress> &address) {
		return address ? text(", ", key, ": ", scalar(format_fabric_address(*address))) : "";
	};
	if (!fabric.bind)
		return '{' + word("membership", fabric.websocket).substr(2) + '}';
	return text("{membership: ", or_null(fabric.bind), ", data: ", or_null(fabric.data_bind),
		    word("advertise", fabric.advertise), word("websocket", fabric.websocket), '}');
}

std::string discovery_words(const FabricConfig &fabric)
{
	if (!fabric.service_names.empty())
		return text("{method: srvdns, srvDNS: {dnsAddress: ", or_null(fabric.dns_server),
			    ", pollInterval: ", format_interval(fabric.poll_interval),
			    ", names: ", list_of_scalars(fabric.service_names), "}}");
	std::vector<std::string> nodes;
	for (const FabricAddress &peer : fabric.peers)
		nodes.push_back(text("{endpoints: {membership: ", scalar(format_fabric_address(peer)), "}}"));
	return text("{method: static, static: {nodes: ", list(nodes), "}}");
}

// Without the keys that stand in the file.
std::string fabric_words(const FabricConfig &fabric)
{
	std::vector<std::string> keys, signers(fabric.accepts_all_signers ? 1 : 0, "members");
	for (const std::string &key : fabric.keys)
		keys.push_back(secret_name_of(key) ? key : "(hidden)");
	std::ranges::transform(fabric.signers, std::back_inserter(signers), crypto::to_base64);
	constexpr const char *next = ",\n   ";
	return text("\n  {name: ", scalar(fabric.name), next, "addresses: ", address_words(fabric), next,
		    "discovery: ", discovery_words(fabric), next, "encryption: {psk: ", list_of_scalars(keys),
		    ", nodeKey: {file: ", scalar(fabric.node_key_path), "}}", next,
		    "compression: ", boolean(fabric.compresses), ", tcp_only: ", boolean(fabric.is_tcp_only),
		    ", strict_transport: ", boolean(fabric.is_strict), next,
		    "same_release: ", boolean(fabric.requires_same_release),
		    ", required: ", boolean(fabric.is_required), ", event_acl: ", list_of_scalars(signers),
		    '}');
}

void add_gossip(Page &page, const GossipConfig &config)
{
	std::vector<std::string> fabrics, caches, never;
	std::ranges::transform(config.fabrics, std::back_inserter(fabrics), fabric_words);
	std::ranges::transform(config.never_blocked, std::back_inserter(never), format_network);
	for (const CacheConfig &cache : config.caches)
		caches.push_back(
			text("{name: ", scalar(cache.name),
			     cache.fabric.empty()
				     ? ""
				     : text(", type: cluster, cluster: {name: ", scalar(cache.fabric), '}'),
			     '}'));
	page.line("server.name", or_null(config.node_name), {}, "the host's");
	page.line("server.zone", or_null(config.zone), {"cluster.zone"}, "none");
	page.line("fabrics", fabrics.empty() ? "null" : list(fabrics), {"clusters", "server.cluster"},
		  "none");
	page.line("caches", list(caches));
	page.line("session.store.type", config.session_fabric.empty() ? "local" : "cluster");
	if (!config.session_fabric.empty())
		page.line("session.store.cluster.name", scalar(config.session_fabric));
	page.line("secrets.directory", scalar(config.secrets_directory));
	page.line("blocks.never", list_of_scalars(never));
}

template <typename Item, typename Format>
std::string list_of(const std::vector<Item> &items, const Format &format)
{
	std::vector<std::string> words;
	std::ranges::transform(items, std::back_inserter(words), format);
	return list_of_scalars(words);
}

std::string upstream_list(const names::Settings &proxy, names::UpstreamSet wanted)
{
	std::vector<names::Upstream> upstreams;
	for (std::size_t index = 0; index < proxy.upstreams.size(); index++)
		if (wanted >> index & 1)
			upstreams.push_back(proxy.upstreams[index]);
	return list_of(upstreams, [](const names::Upstream &each) {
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
		items += text(items.empty() ? "" : ", ", "{names: ", list_of_scalars(domain.names),
			      ", upstreams: ", upstream_list(proxy, domain.upstreams),
			      ", allow_private_answers: ", boolean(domain.allows_private_answers), '}');
	return text('[', items, ']');
}

void add_dns(Page &page, const DnsConfig &dns)
{
	const names::Settings &proxy = dns.proxy;
	page.line("dns.upstreams", upstream_list(proxy, proxy.default_upstreams()), {}, "no DNS proxy");
	if (proxy.upstreams.empty())
		return;
	page.line("dns.upstream_timeout_ms", text(proxy.upstream_timeout_ms));
	page.line("dns.upstream_ca", or_null(proxy.upstream_ca), {}, "the system's");
	page.line("dns.randomize_case", boolean(proxy.randomizes_case));
	page.line("dns.bind", list_of(dns.bind, format_endpoint), {},
		  "inside ports and management interface");
	page.line("dns.target_ips", list_of(dns.targets, format_address));
	page.line("dns.deny_answer", names::deny_answer_names[static_cast<int>(proxy.deny_answer)]);
	page.line("dns.client_queries_per_second", text(proxy.client_queries_per_second));
	page.line("dns.cache_mib", text(proxy.cache_mib));
	page.line("dns.serve_stale_secs", text(proxy.serve_stale_s));
	page.line("dns.grant_idle_secs", text(dns.idle_s));
	page.line("dns.grant_sweep_secs", text(dns.sweep_period_s));
	page.line("dns.grant_refresh_secs", text(dns.refresh_s));
	page.line("dns.domains", domain_list(proxy));
	page.line("dns.redirect", boolean(dns.resolvers.redirects_dns));
	page.line("dns.site_resolvers", list_of(dns.site_resolvers, format_network));
	page.line("dns.allow_private_answers", boolean(dns.allows_private_answers));
	page.line("dns.protected_networks", list_of(dns.protected_networks, format_network));
	page.line("dns.check_server_names", boolean(dns.resolvers.checks_server_names));
	page.line("dns.fabric", dns.fabric.empty() ? "none" : scalar(dns.fabric));
	page.line("dns.close.dns", boolean(dns.resolvers.closes_dns));
	page.line("dns.close.dot", boolean(dns.resolvers.closes_dot));
	page.line("dns.close.doh_names", list_of_scalars(proxy.closed_names), {"dns.close.doh"});
	page.line("dns.close.doh_networks", list_of(dns.resolvers.closed_doh, format_network),
		  {"dns.close.doh"});
	page.line("dns.close.ech", boolean(proxy.strips_ech));
}

} // namespace

Result<std::string> explain_config(std::string_view yaml, const ClusterFlags &flags)
{
	const auto read = read_all(yaml, flags);
	if (!read)
		return tl::unexpected(read.error());
	Page page(read->written);
	add_policy(page, read->config);
	add_dataplane(page, read->config.dataplane);
	add_listeners(page, read->config);
	add_cluster(page, read->config);
	add_gossip(page, read->config.gossip);
	add_dns(page, read->config.dns);
	page.line("log.level", std::string(log::name(read->config.log_level)));
	return page.text_of();
}

} // namespace neuwerk::daemon
