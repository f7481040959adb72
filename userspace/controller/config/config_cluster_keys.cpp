// Declares the sections `cluster` and `integration`, and the flags that override them.
#include "controller/config/config_gossip.h"

#include "base/error_cause.h"
#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "cluster/pki/pki.h"

#include <algorithm>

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
	return parse_node_endpoint(written).transform(format_node_endpoint);
}

// Only the syntax is checked here. The name is resolved when the node joins.
Result<std::string> parse_seed(const std::string &written)
{
	const auto no_dns = [](const std::string &) -> Result<std::vector<cluster::ServiceTarget>> {
		return std::vector<cluster::ServiceTarget>{
			{.host = "a.service", .port = 1, .priority = 0, .weight = 0}};
	};
	NW_TRY(cluster::unfold_seeds({written}, no_dns));
	return written;
}

// A key of the store can be in `cluster.store` or in `cluster`, but not in both.
KeyValue given_once(KeyValue value, ClusterKeys &keys)
{
	return value.read_by([&keys, value](ConfigReader &section, std::string_view key) {
		const auto other = keys.names.find(std::string(key));
		const auto take = [&]() -> Result<> {
			if (other != keys.names.end())
				return refuse(text("conflicts with ", other->second, ": use one of the two"));
			keys.names.emplace(key, section.path_of(key));
			return {};
		};
		const auto parse = [&](const std::string &written) {
			return value.parse(written).and_then(take);
		};
		KeyValue(value).parsed_by(parse).read(section, key);
	});
}

ConfigKeys store_keys(ClusterKeys &given)
{
	using enum ClusterProfile;
	ClusterConfig &out = given.member;
	const auto named = [](ClusterProfile each) {
		return std::pair(std::string(profile_name(each)), each);
	};
	// clang-format off
	ConfigKeys keys{
		{"cluster.store.bind", setting::parsed(out.bind, "`IPV4:PORT`", parse_bind).shows(yaml_or_null(out.bind)), "● Address of the cluster listener, which carries mTLS traffic between members."},
		{"cluster.store.join_bind", setting::parsed(out.join_bind, "`IPV4:PORT`", parse_bind).shows(yaml_or_null(join_bind_of(out))), "● Address of the join listener, which enrols new nodes.", {.fallback = "`bind`, with the next port", .otherwise = "the port after bind's"}},
		{"cluster.store.advertise", setting::parsed(out.advertise, "`HOST:PORT`", parse_advertised).shows(yaml_scalar(out.advertise)), "● Address at which other members reach the cluster listener. It is included in the node's certificate. You must set it when `bind` is `0.0.0.0`.", {.otherwise = "bind"}},
		{"cluster.store.allow_loopback", setting::flag(out.allow_loopback), "Accepts a loopback `advertise` address although `bind` or a seed is not on loopback. Use it only when all nodes run on one host."},
		{"cluster.store.join_seed", setting::list(out.join_seeds, seed_limit_count, "seeds", parse_seed), "● Join listeners of members. An entry is an address (`10.0.0.1:9601`, `[2001:db8::1]:9601`), a hostname with an optional port (default 9601), or an SRV name (`_neuwerk-join._tcp.example.net`). The node tries the seeds in order, and SRV targets by priority, until one admits it. Without seeds, the node creates a cluster. An enrolled node does not need its seeds to start.", {.fallback = "none", .otherwise = "none, this node founds the cluster unless it is enrolled"}},
		{"cluster.store.data_dir", setting::path(out.data_directory), "● Directory (mode 0700) for the member's certificate, key, CA and cluster identity.", {.fallback = "`<state>/cluster`"}},
		{"cluster.store.node_id_path", setting::path(out.node_id_path), "● File that holds the node's UUID.", {.fallback = "`<state>/node_id`"}},
		{"cluster.store.token_path", setting::path(out.token_path), "● File (mode 0600) that holds the bootstrap tokens. Create it with `neuwerkctl cluster token create` and copy it to every node.", {.fallback = "`<state>/bootstrap-token`"}},
		{"cluster.store.migrate_from_local", setting::flag(out.migrate_from_local), "The first node [imports the records](../migrate/earlier-products.md) of the earlier Rust implementation, once. It cannot be combined with `join_seed`."},
		{"cluster.store.migrate_force", setting::flag(out.migrate_force), "The import replaces the cluster's existing records, once. Requires `migrate_from_local`."},
		{"cluster.store.migrate_verify", setting::flag(out.migrate_verify), "Startup fails if the records differ from the imported files. Use it for one start only. Requires `migrate_from_local`."},
		{"cluster.store.profile", setting::choice(out.profile, {named(lan), named(reference), named(wan)}), "Raft heartbeat interval and election timeout. `lan` uses 100 and 400 ms. `reference` uses 500 and 2000 ms, for slow disks. `wan` uses 1500 and 6000 ms. Failover takes half as long when the leader's process exits. Use the same value on every node."},
	};
	// clang-format on
	for (auto &[path, value, meaning, options] : keys) {
		const std::string key = path.substr(path.rfind('.') + 1);
		value = given_once(value, given);
		// `config explain` names the flag if that has set the key.
		options.aliases = {given.names.contains(key) ? given.names.at(key) : "cluster." + key};
	}
	return keys;
}

} // namespace

ConfigKeys cluster_keys(Config &config, ClusterKeys &out)
{
	const auto read_short_names = [&](ConfigReader &cluster) {
		read_keys(cluster, store_keys(out), "cluster.store.");
	};
	const auto read_rest = [&](ConfigReader &cluster) {
		read_label(cluster, "zone", config.gossip.zone);
		read_distribution(cluster, out);
	};
	const auto set_role = [&out](std::size_t index) { out.role = static_cast<ClusterRole>(index); };
	const bool is_member = config.cluster.has_value();
	const char *role = is_member ? "control_plane" : config.subscription ? "data_plane" : "standalone";
	// clang-format off
	return join_keys({{
		{"cluster", setting::mapping().checked_by(read_rest), ""},
		{"cluster.role", setting::choice({"standalone", "control_plane", "data_plane"}, set_role).shows(role).then(read_short_names), "`control_plane` makes the node a cluster member. A `data_plane` [receives its policy](../cluster/modes.md) from control planes.", {.otherwise = is_member ? "a key or a flag below makes this node a member" : ""}},
		{"cluster.certificate_life_s", setting::number(out.member.certificate_life_s, certificate_life_min_s, certificate_life_max_s), "Lifetime in seconds of the certificates that this node signs as leader. The default is 90 days. A certificate is renewed after two thirds of its lifetime. Use the same value on every node.", {.after = "cluster.store", .is_hidden = !is_member}},
	}, hidden_if(!is_member, store_keys(out)), distribution_keys(config), hidden_if(!is_member, {
		{"integration.membership.min_voters", setting::number(out.member.min_voters, 1, cluster::voter_limit_count), "Minimum number of voters. `members remove` and `voters set` need `--force` to go below it."},
		{"integration.membership.desired_voters", setting::number(out.member.desired_voters, 1, cluster::voter_limit_count), "Target number of voters, at least `min_voters`. Prefer an odd number. Further nodes join as [standby members](../cluster/raft.md#more-than-three-nodes). Use the same value on every node.", {.otherwise = "3, or min_voters where that is more"}},
	})});
	// clang-format on
}

Result<> lay_over(const ClusterFlags &flags, ClusterKeys &keys)
{
	using Values = std::vector<std::string>;
	const auto one = [](const auto &flag) { return flag ? Values{*flag} : Values(); };
	const auto refuse_flag = [](const char *flag, const std::string &why) {
		return fail(ErrorKind::invalid_argument, text(flag, ": ", why), ErrorCause::invalid_flag);
	};
	if (!flags.join_seeds.empty())
		keys.member.join_seeds.clear();
	const ConfigKeys rows = store_keys(keys);
	for (const auto &[flag, path, values] :
	     {std::tuple("--cluster-bind", "cluster.store.bind", one(flags.bind)),
	      {"--cluster-join-bind", "cluster.store.join_bind", one(flags.join_bind)},
	      {"--cluster-advertise", "cluster.store.advertise", one(flags.advertise)},
	      {"--join", "cluster.store.join_seed", flags.join_seeds},
	      {"--cluster-data-dir", "cluster.store.data_dir", one(flags.data_directory)},
	      {"--node-id-path", "cluster.store.node_id_path", one(flags.node_id_path)},
	      {"--bootstrap-token-path", "cluster.store.token_path", one(flags.token_path)}}) {
		const auto row = std::ranges::find(rows, path, &ConfigKey::path);
		if (values.size() > seed_limit_count)
			return refuse_flag(flag,
					   text(values.size(), " seeds; the limit is ", seed_limit_count));
		for (const std::string &written : values) {
			if (const auto parsed = row->value.parse(written); !parsed)
				return refuse_flag(flag, parsed.error().what);
			keys.names[row->path.substr(row->path.rfind('.') + 1)] = flag;
		}
	}
	return {};
}

} // namespace neuwerk::daemon
