// Declares the sections `cluster` and `integration`, and the flags that override them.
#include "controller/config/config_cluster_keys.h"

#include "base/error_cause.h"
#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "cluster/pki/pki.h"
#include "controller/config/config_distribution.h"
#include "controller/config/config_gossip.h"
#include "controller/config/config_sections.h"

#include <array>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t seed_limit_count = 16;
constexpr std::uint32_t certificate_life_min_s = 60, certificate_life_max_s = 366 * 86'400;

Result<Endpoint> parse_bind(const std::string &written)
{
	auto endpoint = parse_ipv4_endpoint(written);
	if (endpoint && endpoint->port == 0)
		return refuse(text('\'', written, "': port 0 is not allowed; other nodes need a fixed port"));
	return endpoint;
}

// In its canonical spelling: gRPC compares it with the certificate's as text.
Result<std::string> parse_advertised(const std::string &written)
{
	return parse_node_endpoint(written).map(format_node_endpoint);
}

// Only the syntax is checked here. The name is resolved when the node joins.
Result<std::string> parse_seed(const std::string &written)
{
	const auto no_dns = [](const std::string &) -> Result<std::vector<cluster::ServiceTarget>> {
		return std::vector<cluster::ServiceTarget>{
			{.host = "a.service", .port = 1, .priority = 0, .weight = 0}};
	};
	if (const auto unfolded = cluster::unfold_seeds({written}, no_dns); !unfolded)
		return tl::unexpected(unfolded.error());
	return written;
}

Result<bool> parse_boolean(const std::string &written)
{
	if (written != "true" && written != "false")
		return refuse(text('\'', written, "' is not true or false"));
	return written == "true";
}

constexpr std::array profiles = {ClusterProfile::lan, ClusterProfile::reference, ClusterProfile::wan};

Result<ClusterProfile> parse_profile(const std::string &written)
{
	for (const ClusterProfile profile : profiles)
		if (written == profile_name(profile))
			return profile;
	return refuse(text('\'', written, "' is not lan, reference or wan"));
}

Result<ClusterRole> parse_role(const std::string &written)
{
	if (written == "standalone")
		return ClusterRole::standalone;
	if (written == "control_plane")
		return ClusterRole::control_plane;
	if (written == "data_plane")
		return ClusterRole::data_plane;
	return refuse(text('\'', written, "' is not standalone, control_plane or data_plane"));
}

template <typename Value>
using Parse = Result<Value> (*)(const std::string &);

// A key of the store can be in `cluster.store` or in `cluster`, but not in both.
template <typename Value, typename Item>
KeyValue given(KeyValue type, MaybeGiven<Value> &out, Parse<Item> parse)
{
	return type.read_by([&out, parse, limit = type.limit](ConfigReader &section, std::string_view key) {
		const MaybeGiven<Value> other = out;
		const auto take = [&](const std::string &written) {
			return parse(written).and_then([&](const Item &item) -> Result<> {
				if (other)
					return refuse(
						text("conflicts with ", other->name, ": use one of the two"));
				if (!out)
					out = {Value(), section.path_of(key)};
				if constexpr (std::same_as<Value, Item>)
					out->value = item;
				else
					out->value.push_back(item);
				return {};
			});
		};
		limit == 0 ? section.scalar(key, take) : section.scalars(key, limit, take);
	});
}

ConfigKeys store_keys(const Config &config, ClusterKeys &out)
{
	const ClusterConfig cluster = config.cluster.value_or(ClusterConfig());
	const auto endpoint = [](const Endpoint &value) {
		return setting::string("`IPV4:PORT`").shows(yaml_or_null(value));
	};
	const auto path = [](MaybeGiven<std::string> &key, const std::string &value) {
		return given(setting::string("absolute path").shows(yaml_scalar(value)), key, parse_path);
	};
	const auto flag = [](MaybeGiven<bool> &key, bool value) {
		return given(setting::flag().shows(yaml_boolean(value)), key, parse_boolean);
	};
	// `config explain` names the flag if that has set the key.
	const auto or_flag = [](bool is_given, const char *name) {
		return is_given ? std::vector<std::string>{name} : std::vector<std::string>();
	};
	const ClusterFlags &flags = config.flags;
	// clang-format off
	ConfigKeys keys{
		{"cluster.store.bind", given(endpoint(cluster.bind), out.bind, parse_bind), "● Address of the cluster listener, which carries mTLS traffic between members.", {.aliases = or_flag(!!flags.bind, "--cluster-bind")}},
		{"cluster.store.join_bind", given(endpoint(join_bind_of(cluster)), out.join_bind, parse_bind), "● Address of the join listener, which enrols new nodes.", {.fallback = "`bind`, with the next port", .otherwise = "the port after bind's", .aliases = or_flag(!!flags.join_bind, "--cluster-join-bind")}},
		{"cluster.store.advertise", given(setting::string("`HOST:PORT`").shows(yaml_scalar(cluster.advertise)), out.advertise, parse_advertised), "● Address at which other members reach the cluster listener. It is included in the node's certificate. You must set it when `bind` is `0.0.0.0`.", {.otherwise = "bind", .aliases = or_flag(!!flags.advertise, "--cluster-advertise")}},
		{"cluster.store.allow_loopback", flag(out.allow_loopback, cluster.allow_loopback), "Accepts a loopback `advertise` address although `bind` or a seed is not on loopback. Use it only when all nodes run on one host."},
		{"cluster.store.join_seed", given(setting::string("seeds").list(seed_limit_count).shows(yaml_scalars(cluster.join_seeds)), out.join_seeds, parse_seed), "● Join listeners of members. An entry is an address (`10.0.0.1:9601`, `[2001:db8::1]:9601`), a hostname with an optional port (default 9601), or an SRV name (`_neuwerk-join._tcp.example.net`). The node tries the seeds in order, and SRV targets by priority, until one admits it. Without seeds, the node creates a cluster. An enrolled node does not need its seeds to start.", {.fallback = "none", .otherwise = "none, this node founds the cluster unless it is enrolled", .aliases = or_flag(!flags.join_seeds.empty(), "--join")}},
		{"cluster.store.data_dir", path(out.data_directory, cluster.data_directory), "● Directory (mode 0700) for the member's certificate, key, CA and cluster identity.", {.fallback = "`<state>/cluster`", .aliases = or_flag(!!flags.data_directory, "--cluster-data-dir")}},
		{"cluster.store.node_id_path", path(out.node_id_path, cluster.node_id_path), "● File that holds the node's UUID.", {.fallback = "`<state>/node_id`", .aliases = or_flag(!!flags.node_id_path, "--node-id-path")}},
		{"cluster.store.token_path", path(out.token_path, cluster.token_path), "● File (mode 0600) that holds the bootstrap tokens. Create it with `neuwerkctl cluster token create` and copy it to every node.", {.fallback = "`<state>/bootstrap-token`", .aliases = or_flag(!!flags.token_path, "--bootstrap-token-path")}},
		{"cluster.store.migrate_from_local", flag(out.migrate_from_local, cluster.migrate_from_local), "The first node [imports the records](../migrate/earlier-products.md) of the earlier Rust implementation, once. It cannot be combined with `join_seed`."},
		{"cluster.store.migrate_force", flag(out.migrate_force, cluster.migrate_force), "The import replaces the cluster's existing records, once. Requires `migrate_from_local`."},
		{"cluster.store.migrate_verify", flag(out.migrate_verify, cluster.migrate_verify), "Startup fails if the records differ from the imported files. Use it for one start only. Requires `migrate_from_local`."},
		{"cluster.store.profile", given(setting::choice({"lan", "reference", "wan"}).shows(std::string(profile_name(cluster.profile))), out.profile, parse_profile), "Raft heartbeat interval and election timeout. `lan` uses 100 and 400 ms. `reference` uses 500 and 2000 ms, for slow disks. `wan` uses 1500 and 6000 ms. Failover takes half as long when the leader's process exits. Use the same value on every node."},
	};
	// clang-format on
	for (ConfigKey &key : keys)
		key.options.aliases.push_back("cluster" + key.path.substr(key.path.rfind('.')));
	return keys;
}

template <typename Value>
Result<> lay_over(const char *flag, const std::optional<std::string> &written, MaybeGiven<Value> &out,
		  Parse<Value> parse)
{
	if (!written)
		return {};
	auto value = parse(*written);
	if (!value)
		return fail(ErrorKind::invalid_argument, text(flag, ": ", value.error().what),
			    ErrorCause::invalid_flag);
	out = {std::move(*value), flag};
	return {};
}

Result<> lay_seeds_over(const std::vector<std::string> &written, ClusterKeys &keys)
{
	if (written.empty())
		return {};
	if (written.size() > seed_limit_count)
		return fail(ErrorKind::invalid_argument,
			    text("--join: ", written.size(), " seeds; the limit is ", seed_limit_count),
			    ErrorCause::invalid_flag);
	for (const std::string &seed : written)
		if (const auto parsed = parse_seed(seed); !parsed)
			return fail(ErrorKind::invalid_argument, text("--join: ", parsed.error().what),
				    ErrorCause::invalid_flag);
	keys.join_seeds = {written, "--join"};
	return {};
}

} // namespace

ConfigKeys cluster_keys(Config &config, ClusterKeys &out)
{
	const auto read_short_names = [&](ConfigReader &cluster) {
		read_keys(cluster, store_keys(config, out), "cluster.store.");
	};
	const auto read_rest = [&](ConfigReader &cluster) {
		read_label(cluster, "zone", config.gossip.zone);
		read_distribution(cluster, out);
	};
	const bool is_member = config.cluster.has_value();
	const char *role = is_member ? "control_plane" : config.subscription ? "data_plane" : "standalone";
	// clang-format off
	return join_keys({{
		{"cluster", setting::mapping().checked_by(read_rest), ""},
		{"cluster.role", given(setting::choice({"standalone", "control_plane", "data_plane"}).shows(role), out.role, parse_role).then(read_short_names), "`control_plane` makes the node a cluster member. A `data_plane` [receives its policy](../cluster/modes.md) from control planes.", {.otherwise = is_member ? "a key or a flag below makes this node a member" : ""}},
		{"cluster.certificate_life_s", setting::number(out.certificate_life_s, certificate_life_min_s, certificate_life_max_s), "Lifetime in seconds of the certificates that this node signs as leader. The default is 90 days. A certificate is renewed after two thirds of its lifetime. Use the same value on every node.", {.after = "cluster.store", .is_hidden = !is_member}},
	}, hidden_if(!is_member, store_keys(config, out)), distribution_keys(config), hidden_if(!is_member, {
		{"integration.membership.min_voters", setting::number(out.min_voters, 1, cluster::voter_limit_count), "Minimum number of voters. `members remove` and `voters set` need `--force` to go below it."},
		{"integration.membership.desired_voters", setting::number(out.desired_voters, 1, cluster::voter_limit_count).shows(text(config.cluster.value_or(ClusterConfig()).desired_voters)), "Target number of voters, at least `min_voters`. Prefer an odd number. Further nodes join as [standby members](../cluster/raft.md#more-than-three-nodes). Use the same value on every node.", {.otherwise = "3, or min_voters where that is more"}},
	})});
	// clang-format on
}

Result<> lay_over(const ClusterFlags &flags, ClusterKeys &keys)
{
	return lay_over("--cluster-bind", flags.bind, keys.bind, parse_bind)
		.and_then([&] {
			return lay_over("--cluster-join-bind", flags.join_bind, keys.join_bind, parse_bind);
		})
		.and_then([&] {
			return lay_over("--cluster-advertise", flags.advertise, keys.advertise,
					parse_advertised);
		})
		.and_then([&] { return lay_seeds_over(flags.join_seeds, keys); })
		.and_then([&] {
			return lay_over("--cluster-data-dir", flags.data_directory, keys.data_directory,
					parse_path);
		})
		.and_then([&] {
			return lay_over("--node-id-path", flags.node_id_path, keys.node_id_path, parse_path);
		})
		.and_then([&] {
			return lay_over("--bootstrap-token-path", flags.token_path, keys.token_path,
					parse_path);
		});
}

} // namespace neuwerk::daemon
