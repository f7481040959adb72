// Declares the sections cluster.control_plane and cluster.data_plane of config.yaml.
#include "controller/config/config_sections.h"

#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "base/crypto/crypto.h"
#include "cluster/distribution/protocol.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t parent_limit_count = 16, signing_key_bytes = 32;
constexpr Duration longest_interval = 3650 * 24h;
constexpr const char *control_plane_prefix = "cluster.control_plane.",
		     *data_plane_prefix = "cluster.data_plane.";
const Endpoint default_bind{Address(), distribution::default_port};

// Holds the keys of a section that are not stored as they are written.
struct StreamDraft {
	bool has_tls = false, has_relay = false;
	StreamListenerConfig relay{.bind = default_bind};
	std::vector<std::string> advertised;
};

// Each gets a port, unless it is a name for SRV. `port` is read when the key is.
KeyValue addresses_value(std::vector<std::string> &out, const std::uint16_t &port)
{
	return setting::list(
		out, parent_limit_count, "addresses", [port = &port](const std::string &written) {
			const bool has_port = written.contains(':') && !written.ends_with(']');
			return written.starts_with('_')
				       ? written
				       : parse_node_endpoint(has_port ? written : text(written, ':', *port))
						 .transform(format_node_endpoint);
		});
}

Result<Endpoint> parse_stream_bind(const std::string &written)
{
	auto bind = parse_endpoint(written.starts_with(':') ? "0.0.0.0" + written : written);
	if (!bind || bind->port == 0)
		return refuse(text('\'', written, "' is not :PORT or ADDRESS:PORT"));
	return bind;
}

Result<std::string> parse_node_id(const SubscriptionConfig &config, const std::string &written)
{
	if (!written.empty() && !distribution::is_node_id(written))
		return refuse(text('\'', written, "' is not ", distribution::node_id_rule));
	if (!written.empty() && !config.join_seeds.empty() && crypto::canonical_uuid(written) != written)
		return refuse("with a join_seed, the node id must be a lower-case UUID: leave it empty");
	return written;
}

Result<std::string> parse_signing_key(const std::string &written)
{
	std::string key = crypto::from_base64(written).value_or("");
	if (key.size() != signing_key_bytes)
		return refuse("not the 44 characters that `neuwerkctl config hash` shows on a control plane");
	return key;
}

ConfigKeys stream_listener_keys(const std::string &at, StreamListenerConfig &out)
{
	// clang-format off
	return {
		{at + "address", setting::parsed(out.bind, "`:PORT` or `ADDRESS:PORT`", parse_stream_bind).shows(yaml_or_null(out.bind)), "Listen address for data planes (TLS 1.3)."},
		{at + "skew_policy", setting::choice(out.serves_previous_minor, {{"same_minor", false}, {"n_minus_1", true}}), "With `same_minor`, a data plane needs the major and minor version of its parent. With `n_minus_1`, it may also be one minor version older."},
		{at + "require_node_uri", setting::flag(out.requires_node_uri), "Rejects client certificates without the URI `urn:neuwerk:node:ID`. When `false`, such a certificate can claim any node id, unless that node has connected here with its own certificate within the last day."},
	};
	// clang-format on
}

ConfigKeys stream_tls_keys(const std::string &at, const char *ca_key, StreamTlsConfig &out,
			   StreamDraft &draft)
{
	// clang-format off
	return {
		{at + "tls", setting::mapping().checked_by([](ConfigReader &) {}), "", {.after = at + "peers"}},
		{at + "tls.enabled", setting::flag(draft.has_tls).shows("true"), "Must be `true`, because the connection always uses mutual TLS.", {.fallback = "required"}},
		{at + "tls.cert_file", setting::path(out.certificate), "This node's certificate in PEM. Set all three files, or none where the cluster's CA certifies the node.", {.otherwise = "from the cluster's CA"}},
		{at + "tls.key_file", setting::path(out.key), "The private key of that certificate in PEM.", {.fallback = "from the cluster's CA"}},
		{at + "tls." + ca_key, setting::path(out.ca), "The CA certificates in PEM that verify the other side.", {.fallback = "the cluster's CA"}},
	};
	// clang-format on
}

ConfigKeys publication_keys(PublicationConfig &out, StreamDraft &draft)
{
	return join_keys({stream_listener_keys(control_plane_prefix, out.listener),
			  stream_tls_keys(control_plane_prefix, "client_ca_file", out.tls, draft)});
}

ConfigKeys subscription_keys(SubscriptionConfig &out, StreamDraft &draft)
{
	static constexpr std::uint16_t stream_port = distribution::default_port,
				       join_port = cluster::default_join_port;
	const auto enable_relay = [&](ConfigReader &relay) {
		if (draft.advertised.size() > 1)
			relay.refuse("advertise", "must be a single value");
		if (draft.has_relay)
			out.relay = draft.relay;
		if (draft.has_relay && !draft.advertised.empty())
			out.relay_advertise = draft.advertised.front();
	};
	// clang-format off
	return join_keys({{
		{"cluster.data_plane.address", addresses_value(out.parents, stream_port), "The parents of this node. Each is `host`, `host:port` or an SRV name such as `_neuwerk._tcp.example.net`. The node connects to the lowest SRV priority that answers, and stays there until that connection ends. Nodes spread over one priority by weight. Other entries have priority 0 and weight 1.", {.fallback = "required"}},
		{"cluster.data_plane.peers", addresses_value(out.neighbours, stream_port), "Relays from which the node fetches one bundle if it has none and no parent answers."},
		{"cluster.data_plane.join_seed", addresses_value(out.join_seeds, join_port), "Join listeners of cluster members (port 9601). The node requests its certificate from the cluster's CA there. It cannot be combined with the TLS files, which are required without it."},
		{"cluster.data_plane.token_path", setting::path(out.token_path), "Bootstrap token that authenticates that request.", {.fallback = "`<state>/bootstrap-token`"}},
		{"cluster.data_plane.cache_dir", setting::path(out.cache_directory), "Directory of [the cache](../cluster/distribution.md#the-cache).", {.fallback = "`<state>/cluster`"}},
		{"cluster.data_plane.boot_policy", setting::path(out.boot_policy), "Policy file that the node enforces while it has no bundle.", {.otherwise = "everything is denied"}},
		{"cluster.data_plane.retry_interval", setting::interval(out.retry_interval, 100ms, 60s), "Initial reconnect backoff. It doubles after each attempt, up to twelve times this value and at most 60 s. The node waits a random fraction of the backoff. New TLS files trigger an immediate attempt."},
		{"cluster.data_plane.heartbeat_interval", setting::interval(out.heartbeat_interval, distribution::heartbeat_min, distribution::heartbeat_max), "A node is `stale` after three missed heartbeats."},
		{"cluster.data_plane.max_offline", setting::interval(out.max_offline, 0s, longest_interval), "`/ready` fails after this time without a control plane. A restart resets the timer. Forwarding and `/ready/dataplane` are not affected.", {.fallback = "`0` (no limit)", .otherwise = "no limit"}},
		{"cluster.data_plane.node_id", setting::parsed(out.node_id, std::string(distribution::node_id_rule), std::bind_front(parse_node_id, std::cref(out))).shows(yaml_or_null(out.node_id)), "Identifies the node to its parents. With `join_seed`, it must be a lower-case UUID.", {.fallback = "from the certificate, otherwise a UUID in `cache_dir/node_id`", .otherwise = "the certificate's, else cache_dir/node_id", .after = "cluster.data_plane.cache_dir"}},
		{"cluster.data_plane.signing_key", setting::parsed(out.signing_key, "44 base64 characters", parse_signing_key).shows(yaml_or_null(crypto::to_base64(out.signing_key))), "The node accepts only bundles signed with this key. `neuwerkctl config hash` shows it on a control plane. You must set it behind a relay and with `peers`.", {.fallback = "the first key that a control plane presents", .otherwise = "the first that a control plane shows", .after = "cluster.data_plane.node_id"}},
		{"cluster.data_plane.relay", setting::mapping().checked_by(enable_relay), ""},
		{"cluster.data_plane.relay.enabled", setting::flag(draft.has_relay), "The node serves other data planes, using its own certificate and `ca_file`."},
	}, hidden_if(!draft.has_relay, stream_listener_keys("cluster.data_plane.relay.", draft.relay)), {
		{"cluster.data_plane.relay.advertise", setting::string("`HOST` or `HOST:PORT`").read_by(addresses_value(draft.advertised, draft.relay.bind.port).read).shows(yaml_or_null(out.relay_advertise)), "Address to include in the relay's certificate.", {.fallback = "required with `join_seed`", .is_hidden = !draft.has_relay}},
	}, stream_tls_keys(data_plane_prefix, "ca_file", out.tls, draft)});
	// clang-format on
}

// All three files, or none where the cluster's CA certifies this node.
void check_stream_tls(ConfigReader &section, std::string_view ca_key, bool is_enrolled,
		      const StreamTlsConfig &tls, const StreamDraft &draft)
{
	if (!section.finish())
		return; // Report a misspelt key instead of the missing one.
	if (!draft.has_tls)
		section.refuse("tls.enabled", "must be true: the stream needs mutual TLS");
	if (is_enrolled && tls.certificate.empty() && tls.key.empty() && tls.ca.empty())
		return;
	if (tls.certificate.empty() || tls.key.empty() || tls.ca.empty())
		section.refuse(text("tls.", tls.certificate.empty() ? "cert_file"
					    : tls.key.empty()       ? "key_file"
								    : ca_key),
			       text("missing: mutual TLS needs cert_file, key_file and ", ca_key));
}

void read_subscription(ConfigReader &section, SubscriptionConfig &out)
{
	StreamDraft draft;
	read_keys(section, subscription_keys(out, draft), data_plane_prefix);
	check_stream_tls(section, "ca_file", !out.join_seeds.empty(), out.tls, draft);
	if (out.parents.empty())
		section.refuse("address",
			       "missing: name a control plane or a relay, such as cp.example.com:9443");
	if (std::ranges::any_of(out.neighbours,
				[](const std::string &peer) { return peer.starts_with('_'); }))
		section.refuse("peers", "must list addresses, not SRV names");
	if (!out.neighbours.empty() && out.signing_key.empty())
		section.refuse("peers", "needs signing_key to verify bundles from peers");
	if (!out.join_seeds.empty() && !out.tls.certificate.empty())
		section.refuse("join_seed", "conflicts with tls.cert_file: use one of the two");
	if (!out.join_seeds.empty() && out.relay && out.relay_advertise.empty())
		section.refuse("relay.advertise", "missing: a relay needs this address for its certificate");
}

} // namespace

ConfigKeys distribution_keys(const Config &config)
{
	auto publication = config.publication.value_or(PublicationConfig{.listener = {.bind = default_bind}});
	auto subscription = config.subscription.value_or(SubscriptionConfig());
	StreamDraft draft{.has_relay = subscription.relay.has_value()};
	draft.relay = subscription.relay.value_or(draft.relay);
	ConfigKeys keys =
		join_keys({hidden_if(!config.publication, publication_keys(publication, draft)),
			   hidden_if(!config.subscription, subscription_keys(subscription, draft))});
	for (ConfigKey &key : keys)
		key.options.shown_as =
			"cluster.distribution" + key.path.substr(key.path.find('.', sizeof "cluster"));
	return read_elsewhere(std::move(keys));
}

void read_distribution(ConfigReader &cluster, ClusterKeys &out)
{
	const bool is_enrolled = out.names.contains("bind") || out.names.contains("advertise");
	const ClusterRole role =
		out.role.value_or(is_enrolled ? ClusterRole::control_plane : ClusterRole::standalone);
	const bool is_data_plane = role == ClusterRole::data_plane;
	const std::string_view own = is_data_plane ? "data_plane" : "control_plane";
	for (const std::string_view key : {"control_plane", "data_plane", "distribution"})
		cluster.section(key, [&](ConfigReader &section) {
			const bool is_canonical = key == "distribution";
			if (role == ClusterRole::standalone || (key != own && !is_canonical))
				return section.refuse(
					"", text("needs cluster.role: ",
						 is_canonical ? "control_plane or data_plane" : key));
			if (out.publication || out.subscription)
				return section.refuse(
					"", text("conflicts with cluster.", own, ": use one of the two"));
			if (is_data_plane)
				return read_subscription(section, out.subscription.emplace());
			StreamDraft draft;
			out.publication = {.listener = {.bind = default_bind}};
			read_keys(section, publication_keys(*out.publication, draft), control_plane_prefix);
			check_stream_tls(section, "client_ca_file", is_enrolled, out.publication->tls, draft);
		});
	if (is_data_plane && !out.subscription && cluster.finish())
		cluster.refuse("role",
			       "data_plane needs cluster.data_plane.address and cluster.data_plane.tls");
}

void settle_distribution(const ClusterKeys &keys, Config &config)
{
	config.publication = keys.publication;
	config.subscription = keys.subscription;
	if (auto &subscription = config.subscription) {
		if (subscription->cache_directory.empty())
			subscription->cache_directory = config.paths.state + "/cluster";
		if (subscription->token_path.empty())
			subscription->token_path = config.paths.state + "/bootstrap-token";
		if (!config.policy.file.empty())
			config.warnings.emplace_back(
				"policy.file has no effect: a data plane gets its policy from "
				"the control plane; see cluster.data_plane.boot_policy");
	}
	if (!config.dataplane.ports.empty())
		return;
	config.dataplane.run_poller = false;
	config.dataplane.snat_mode = NW_SNAT_NONE;
	config.dataplane.nat = {};
	config.policy.nat_groups.clear();
	if (config.policy.internal.empty()) // documents are checked as an ordinary site would compile them
		for (const char *network : {"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"})
			config.policy.internal.push_back(*parse_ipv4_network(network));
	if (!config.subscription && !config.publication)
		config.warnings.emplace_back(
			"this node does not filter traffic: list its interfaces in dataplane.ports");
	if (config.subscription && !config.subscription->relay)
		config.warnings.emplace_back(
			"this data plane does not filter traffic: list its interfaces in dataplane.ports");
}

} // namespace neuwerk::daemon
