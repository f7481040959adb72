// Reads the sections cluster.control_plane, cluster.data_plane and admin of config.yaml.
#include "controller/config/config_distribution.h"

#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "base/crypto/crypto.h"
#include "controller/config/config_sections.h"
#include "cluster/distribution/protocol.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t parent_limit_count = 16, signing_key_bytes = 32;
constexpr std::pair<std::string_view, Duration> interval_units[] = {
	{"d", 24h}, {"h", 1h}, {"m", 1min}, {"s", 1s}, {"ms", 1ms}};
constexpr Duration longest_interval = 3650 * 24h;

// "500ms", "1m30s", "0".
std::optional<Duration> parse_interval(std::string_view written)
{
	constexpr const char *digits = "0123456789";
	const auto take = [&](std::size_t count) {
		const std::string_view part = written.substr(0, count);
		written.remove_prefix(part.size());
		return part;
	};
	Duration sum{};
	if (written == "0")
		return sum;
	do {
		const auto count = parse_number(take(written.find_first_not_of(digits)), UINT32_MAX);
		const auto *unit = std::ranges::find(interval_units, take(written.find_first_of(digits)),
						     [](const auto &each) { return each.first; });
		if (!count || unit == std::end(interval_units) ||
		    std::cmp_greater(*count, (longest_interval - sum) / unit->second))
			return std::nullopt;
		sum += static_cast<Duration::rep>(*count) * unit->second;
	} while (!written.empty());
	return sum;
}

// Each with its port, or a name for SRV.
void read_addresses(ConfigReader &section, std::string_view key, std::uint16_t port,
		    std::vector<std::string> &out)
{
	section.scalars(key, parent_limit_count, [&](const std::string &written) -> Result<> {
		const bool has_port = written.find(':') != std::string::npos && !written.ends_with(']');
		const auto address =
			written.starts_with('_')
				? written
				: parse_node_endpoint(has_port ? written : text(written, ':', port))
					  .map(format_node_endpoint);
		return address.map([&](const std::string &read) { out.push_back(read); });
	});
}

void read_stream_listener(ConfigReader &section, StreamListenerConfig &out)
{
	out.bind = {*parse_ipv4("0.0.0.0"), distribution::default_port};
	section.scalar("address", [&](const std::string &written) -> Result<> {
		const auto bind = parse_endpoint(written.starts_with(':') ? "0.0.0.0" + written : written);
		if (!bind || bind->port == 0)
			return refuse(text('\'', written, "' is not :PORT or ADDRESS:PORT"));
		out.bind = *bind;
		return {};
	});
	section.scalar("skew_policy", [&](const std::string &written) -> Result<> {
		if (written != "same_minor" && written != "n_minus_1")
			return refuse(text('\'', written, "' is not same_minor or n_minus_1"));
		out.serves_previous_minor = written == "n_minus_1";
		return {};
	});
	section.boolean("require_node_uri", out.requires_node_uri);
}

// All three files, or none where the cluster's CA certifies this node.
void read_stream_tls(ConfigReader &section, std::string_view ca_key, bool is_enrolled, StreamTlsConfig &out)
{
	const std::pair<std::string_view, std::string *> files[] = {
		{"cert_file", &out.certificate}, {"key_file", &out.key}, {ca_key, &out.ca}};
	bool is_enabled = false;
	section.section("tls", [&](ConfigReader &tls) {
		tls.boolean("enabled", is_enabled);
		for (const auto &[key, path] : files)
			read_path(tls, key, *path);
	});
	if (!section.finish())
		return; // Report a misspelt key instead of the missing one.
	if (!is_enabled)
		section.refuse("tls.enabled", "must be true: the stream needs mutual TLS");
	if (is_enrolled && out.certificate.empty() && out.key.empty() && out.ca.empty())
		return;
	for (const auto &[key, path] : files)
		if (path->empty())
			section.refuse(text("tls.", key),
				       text("missing: mutual TLS needs cert_file, key_file and ", ca_key));
}

void read_relay(ConfigReader &relay, SubscriptionConfig &out)
{
	bool is_enabled = false;
	relay.boolean("enabled", is_enabled);
	read_stream_listener(relay, out.relay.emplace());
	std::vector<std::string> advertised;
	read_addresses(relay, "advertise", out.relay->bind.port, advertised);
	if (advertised.size() > 1)
		relay.refuse("advertise", "must be a single value");
	if (!is_enabled)
		out.relay.reset();
	else if (!advertised.empty())
		out.relay_advertise = advertised.front();
}

void read_subscription(ConfigReader &section, SubscriptionConfig &out)
{
	read_addresses(section, "address", distribution::default_port, out.parents);
	read_addresses(section, "peers", distribution::default_port, out.neighbours);
	read_addresses(section, "join_seed", cluster::default_join_port, out.join_seeds);
	read_path(section, "token_path", out.token_path);
	read_path(section, "cache_dir", out.cache_directory);
	read_path(section, "boot_policy", out.boot_policy);
	read_interval(section, "retry_interval", out.retry_interval, 100ms, 60s);
	read_interval(section, "heartbeat_interval", out.heartbeat_interval, distribution::heartbeat_min,
		      distribution::heartbeat_max);
	read_interval(section, "max_offline", out.max_offline, 0s, longest_interval);
	section.scalar("node_id", [&](const std::string &written) -> Result<> {
		if (!written.empty() && !distribution::is_node_id(written))
			return refuse(text('\'', written, "' is not ", distribution::node_id_rule));
		if (!written.empty() && !out.join_seeds.empty() && crypto::canonical_uuid(written) != written)
			return refuse(
				"with a join_seed, the node id must be a lower-case UUID: leave it empty");
		out.node_id = written;
		return {};
	});
	section.scalar("signing_key", [&](const std::string &written) -> Result<> {
		out.signing_key = crypto::from_base64(written).value_or("");
		if (out.signing_key.size() != signing_key_bytes)
			return refuse("not the 44 characters that `neuwerkctl config hash` shows on a "
				      "control plane");
		return {};
	});
	section.section("relay", [&](ConfigReader &relay) { read_relay(relay, out); });
	read_stream_tls(section, "ca_file", !out.join_seeds.empty(), out.tls);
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

std::string format_interval(Duration interval)
{
	for (const auto &[name, unit] : interval_units)
		if (interval >= unit && interval % unit == 0s)
			return text(interval / unit, name);
	return "0";
}

void read_distribution(ConfigReader &cluster, ClusterKeys &out)
{
	const bool is_enrolled = out.bind || out.advertise;
	const ClusterRole role = out.role      ? out.role->value
				 : is_enrolled ? ClusterRole::control_plane
					       : ClusterRole::standalone;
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
			read_stream_listener(section, out.publication.emplace().listener);
			read_stream_tls(section, "client_ca_file", is_enrolled, out.publication->tls);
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

void read_interval(ConfigReader &section, std::string_view key, Duration &out, Duration min, Duration max)
{
	section.scalar(key, [&](const std::string &written) -> Result<> {
		const auto interval = parse_interval(written);
		if (!interval || *interval < min || *interval > max)
			return refuse(text('\'', written, "' is not a duration from ", format_interval(min),
					   " to ", format_interval(max), ", such as 10s"));
		out = *interval;
		return {};
	});
}

void read_admin(ConfigReader &admin, Config &out)
{
	AdminConfig read;
	bool is_enabled = false;
	std::uint32_t port = read.bind.port;
	admin.boolean("enabled", is_enabled);
	admin.number("port", port, 1, UINT16_MAX);
	admin.scalar("bind", [&](const std::string &written) {
		return parse_address(written).map(
			[&](const Address &address) { read.bind.address = address; });
	});
	admin.boolean("tls", read.has_tls);
	read.bind.port = static_cast<std::uint16_t>(port);
	if (is_enabled)
		out.admin = read;
	if (is_enabled && !read.has_tls && !read.bind.address.is_loopback())
		out.warnings.emplace_back(
			"admin.bind: tokens cross the network in clear text: set admin.tls: true");
}

} // namespace neuwerk::daemon
