// Prints config.yaml in its canonical form, with the origin of each value: file, flag or default.
#include "controller/config/config_distribution.h"
#include "controller/config/config_sections.h"

#include "base/text.h"
#include "base/crypto/crypto.h"

#include <arpa/inet.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

void add_policy(ConfigPage &page, const Config &config)
{
	page.line("version", "1");
	page.line("bootstrap.management_interface", yaml_or_null(config.management_interface), {},
		  "none, the listeners are on 127.0.0.1");
	page.line("policy.default", config.policy.default_allow ? "allow" : "deny");
	page.line("policy.dns_binding", config.policy.binds_strictly ? "strict" : "loose");
	std::vector<std::string> internal;
	for (const Network &network : config.policy.internal)
		internal.push_back(format_network(network));
	page.line("policy.internal_cidr", internal.empty() ? "null" : yaml_scalars(internal), {},
		  "networks of the inside ports");
	page.line("policy.file", yaml_or_null(config.policy.file), {}, "none");
}

std::string port_words(const DataplaneConfig &config, const dataplane::PortSpec &port)
{
	const auto uplink = std::ranges::find(config.uplinks, port.interface, &UplinkNat::interface);
	return text("{interface: ", yaml_scalar(port.interface), ", side: ", side_name(port.side),
		    ", mode: ", mode_name(port.mode), port.zero_copy ? ", zero_copy: true" : "",
		    uplink == config.uplinks.end() ? "" : ", snat: " + yaml_uplink_nat(*uplink), '}');
}

void add_timeouts(ConfigPage &page, const nw_timeouts &timeouts)
{
	const std::string at = "dataplane.timeouts.";
	// As in the parser, the current key overrides that of the earlier Rust implementation.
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

void add_dataplane(ConfigPage &page, const DataplaneConfig &config)
{
	std::vector<std::string> ports, services;
	std::ranges::transform(config.ports, std::back_inserter(ports),
			       std::bind_front(port_words, std::cref(config)));
	std::ranges::transform(config.host_services, std::back_inserter(services), format_host_service);
	page.line("dataplane.ports", yaml_list(ports), {"bootstrap.data_interface"});
	explain_nat_and_admission(page, config);
	add_timeouts(page, config.timeouts);
	page.line("dataplane.host_services", yaml_list(services));
	page.line("dataplane.ipv6", yaml_boolean(config.ipv6));
	page.line("dataplane.allow_lockout", yaml_boolean(config.allow_lockout));
	page.line("dataplane.flow_lines", text(config.sizes.flow_lines));
	page.line("dataplane.flow_lines_max", text(config.sizes.flow_lines_max));
	page.line("dataplane.policy_nodes", text(config.sizes.policy_nodes));
	page.line("dataplane.policy_decisions", text(config.sizes.policy_decisions));
	page.line("dataplane.miss_rate.per_second", text(config.misses_per_second));
	page.line("dataplane.miss_rate.burst", text(config.miss_burst));
	page.line("dataplane.events_per_second", text(config.events_per_second));
	page.line("dataplane.run_poller", yaml_boolean(config.run_poller));
	page.line("dataplane.poller_binary", yaml_or_null(config.poller_binary), {}, "next to neuwerkd");
}

void add_listeners(ConfigPage &page, const Config &config)
{
	page.line("http.bind", yaml_or_null(config.http.bind), {}, "port 8443 of the management address");
	page.line("http.advertise", yaml_or_null(config.http.advertise), {}, "http.bind");
	page.line("http.external_url", yaml_or_null(config.http.external_url), {}, "https://<advertise>");
	page.line("http.tls_dir", yaml_scalar(config.http.tls_directory));
	page.line("http.cert_path", yaml_or_null(config.http.certificate_path), {}, "in tls_dir");
	page.line("http.key_path", yaml_or_null(config.http.key_path), {}, "in tls_dir");
	page.line("http.ca_path", yaml_or_null(config.http.ca_path), {}, "in tls_dir");
	page.line("http.tls_san", yaml_scalars(config.http.tls_names));
	page.line("metrics.bind", yaml_or_null(config.metrics.bind), {},
		  "port 8080 of the management address");
	page.line("metrics.allow_public_bind", yaml_boolean(config.metrics.allow_public_bind));
	page.line("api.policy_body_max_mib", text(config.policy_body_max_mib));
	page.line("api.routing.enabled", yaml_boolean(config.passes_requests), {"http.routing.enabled"});
	if (const std::string &fabric = config.gossip.routing_fabric; !fabric.empty()) {
		page.line("api.routing.type", "cluster", {"http.routing.type"});
		page.line("api.routing.cluster.name", yaml_scalar(fabric), {"http.routing.cluster.name"});
	}
	page.line("admin.enabled", yaml_boolean(config.admin.has_value()));
	if (config.admin) {
		page.line("admin.bind", yaml_scalar(format_address(config.admin->bind.address)));
		page.line("admin.port", text(config.admin->bind.port));
		page.line("admin.tls", yaml_boolean(config.admin->has_tls));
	}
	page.line("storage.free_space_min_mib", text(config.free_space_min_mib));
	page.line("paths.state", yaml_scalar(config.paths.state));
	page.line("paths.run", yaml_scalar(config.paths.run));
	page.line("paths.socket", yaml_scalar(config.paths.socket));
	page.line("paths.bpffs", yaml_scalar(config.paths.bpffs));
}

// Other names of cluster.store.<key>: the flag when it was given, then the short spelling.
std::vector<std::string> names_of(const char *key, const char *flag, bool has_flag)
{
	const std::string short_name = text("cluster.", key);
	return has_flag ? std::vector<std::string>{flag, short_name} : std::vector<std::string>{short_name};
}

void add_distribution(ConfigPage &page, const Config &config)
{
	const char *dialect = config.subscription ? "cluster.data_plane." : "cluster.control_plane.";
	const auto line = [&](const std::string &key, const std::string &value, const char *otherwise = "") {
		page.line("cluster.distribution." + key, value, {dialect + key}, otherwise);
	};
	const auto listener = [&](const std::string &at, const StreamListenerConfig &given) {
		line(at + "address", yaml_scalar(format_endpoint(given.bind)));
		line(at + "skew_policy", given.serves_previous_minor ? "n_minus_1" : "same_minor");
		line(at + "require_node_uri", yaml_boolean(given.requires_node_uri));
	};
	const auto tls = [&](const char *ca_key, const StreamTlsConfig &given) {
		line("tls.enabled", "true");
		line("tls.cert_file", yaml_or_null(given.certificate), "from the cluster's CA");
		line("tls.key_file", yaml_or_null(given.key));
		line(ca_key, yaml_or_null(given.ca));
	};
	if (config.publication) {
		listener("", config.publication->listener);
		tls("tls.client_ca_file", config.publication->tls);
	}
	if (!config.subscription)
		return;
	const SubscriptionConfig &given = *config.subscription;
	line("address", yaml_scalars(given.parents));
	line("peers", yaml_scalars(given.neighbours));
	tls("tls.ca_file", given.tls);
	line("join_seed", yaml_scalars(given.join_seeds));
	line("token_path", yaml_scalar(given.token_path));
	line("cache_dir", yaml_scalar(given.cache_directory));
	line("node_id", yaml_or_null(given.node_id), "the certificate's, else cache_dir/node_id");
	line("signing_key", yaml_or_null(crypto::to_base64(given.signing_key)),
	     "the first that a control plane shows");
	line("boot_policy", yaml_or_null(given.boot_policy), "everything is denied");
	line("retry_interval", format_interval(given.retry_interval));
	line("heartbeat_interval", format_interval(given.heartbeat_interval));
	line("max_offline", format_interval(given.max_offline), "no limit");
	line("relay.enabled", yaml_boolean(given.relay.has_value()));
	if (given.relay) {
		listener("relay.", *given.relay);
		line("relay.advertise", yaml_or_null(given.relay_advertise));
	}
}

void add_cluster(ConfigPage &page, const Config &config)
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
	line("bind", yaml_scalar(format_endpoint(cluster.bind)), "--cluster-bind", flags.bind.has_value());
	line("join_bind", yaml_scalar(format_endpoint(join_bind_of(cluster))), "--cluster-join-bind",
	     flags.join_bind.has_value(), "the port after bind's");
	line("advertise", yaml_scalar(cluster.advertise), "--cluster-advertise", flags.advertise.has_value(),
	     "bind");
	line("allow_loopback", yaml_boolean(cluster.allow_loopback));
	line("join_seed", yaml_scalars(cluster.join_seeds), "--join", !flags.join_seeds.empty(),
	     "none, this node founds the cluster unless it is enrolled");
	line("data_dir", yaml_scalar(cluster.data_directory), "--cluster-data-dir",
	     flags.data_directory.has_value());
	line("node_id_path", yaml_scalar(cluster.node_id_path), "--node-id-path",
	     flags.node_id_path.has_value());
	line("token_path", yaml_scalar(cluster.token_path), "--bootstrap-token-path",
	     flags.token_path.has_value());
	line("migrate_from_local", yaml_boolean(cluster.migrate_from_local));
	line("migrate_force", yaml_boolean(cluster.migrate_force));
	line("migrate_verify", yaml_boolean(cluster.migrate_verify));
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
		return address ? text(", ", key, ": ", yaml_scalar(format_fabric_address(*address))) : "";
	};
	if (!fabric.bind)
		return '{' + word("membership", fabric.websocket).substr(2) + '}';
	return text("{membership: ", yaml_or_null(fabric.bind), ", data: ", yaml_or_null(fabric.data_bind),
		    word("advertise", fabric.advertise), word("websocket", fabric.websocket), '}');
}

std::string discovery_words(const FabricConfig &fabric)
{
	if (!fabric.service_names.empty())
		return text("{method: srvdns, srvDNS: {dnsAddress: ", yaml_or_null(fabric.dns_server),
			    ", pollInterval: ", format_interval(fabric.poll_interval),
			    ", names: ", yaml_scalars(fabric.service_names), "}}");
	std::vector<std::string> nodes;
	for (const FabricAddress &peer : fabric.peers)
		nodes.push_back(
			text("{endpoints: {membership: ", yaml_scalar(format_fabric_address(peer)), "}}"));
	return text("{method: static, static: {nodes: ", yaml_list(nodes), "}}");
}

// Hides the encryption keys that are written in the file.
std::string fabric_words(const FabricConfig &fabric, bool carries_records)
{
	std::vector<std::string> keys, signers(fabric.accepts_all_signers ? 1 : 0, "members");
	for (const std::string &key : fabric.keys)
		keys.push_back(secret_name_of(key) ? key : "(hidden)");
	std::ranges::transform(fabric.signers, std::back_inserter(signers), crypto::to_base64);
	constexpr const char *next = ",\n   ";
	return text("\n  {name: ", yaml_scalar(fabric.name), ", records: ", yaml_boolean(carries_records),
		    next, "addresses: ", address_words(fabric), next, "discovery: ", discovery_words(fabric),
		    next, "encryption: {psk: ", yaml_scalars(keys),
		    ", nodeKey: {file: ", yaml_scalar(fabric.node_key_path), "}}", next,
		    "compression: ", yaml_boolean(fabric.compresses),
		    ", tcp_only: ", yaml_boolean(fabric.is_tcp_only),
		    ", strict_transport: ", yaml_boolean(fabric.is_strict), next,
		    "same_release: ", yaml_boolean(fabric.requires_same_release),
		    ", required: ", yaml_boolean(fabric.is_required),
		    fabric.has_event_acl ? ", event_acl: " + yaml_scalars(signers) : "", '}');
}

void add_gossip(ConfigPage &page, const GossipConfig &config)
{
	std::vector<std::string> fabrics, caches;
	std::ranges::transform(config.fabrics, std::back_inserter(fabrics), [&](const FabricConfig &fabric) {
		return fabric_words(fabric, fabric.name == config.records_fabric);
	});
	for (const CacheConfig &cache : config.caches)
		caches.push_back(text("{name: ", yaml_scalar(cache.name),
				      cache.fabric.empty() ? ""
							   : text(", type: cluster, cluster: {name: ",
								  yaml_scalar(cache.fabric), '}'),
				      '}'));
	page.line("server.name", yaml_or_null(config.node_name), {}, "the host's");
	page.line("server.zone", yaml_or_null(config.zone), {"cluster.zone"}, "none");
	page.line("fabrics", fabrics.empty() ? "null" : yaml_list(fabrics), {"clusters", "server.cluster"},
		  "none");
	page.line("caches", yaml_list(caches));
	page.line("session.store.type", config.session_fabric.empty() ? "local" : "cluster");
	if (!config.session_fabric.empty())
		page.line("session.store.cluster.name", yaml_scalar(config.session_fabric));
	page.line("secrets.directory", yaml_scalar(config.secrets_directory));
}

} // namespace

Result<std::string> explain_config(std::string_view yaml, const ClusterFlags &flags, ConfigSections sections)
{
	const auto read = read_all(yaml, flags, sections);
	if (!read)
		return tl::unexpected(read.error());
	ConfigPage page(read->written);
	add_policy(page, read->config);
	add_dataplane(page, read->config.dataplane);
	add_listeners(page, read->config);
	add_cluster(page, read->config);
	add_gossip(page, read->config.gossip);
	for (const ConfigSection *section : sections)
		section->explain(page, read->config);
	page.line("log.level", std::string(log::name(read->config.log_level)));
	return page.text_of();
}

} // namespace neuwerk::daemon
