// Decides whether this node is a cluster member, and checks the constraints between cluster keys.
//
// Keys (cluster.store.bind or cluster.bind) and flags (--cluster-bind) are merged into ClusterKeys. If they
// enable a cluster, they are validated and become a ClusterConfig.
#include "base/error_cause.h"
#include "base/node_endpoint.h"
#include "base/text.h"
#include "store/consensus/leader_timeout.h"
#include "controller/config/config_sections.h"

#include <algorithm>
#include <array>

namespace neuwerk::daemon {

namespace {

// Returns the name under which the operator gave a key of the store, or else its short path.
std::string name_of(const ClusterKeys &keys, const std::string &key)
{
	return keys.names.contains(key) ? keys.names.at(key) : "cluster." + key;
}

// The name of a key or flag that makes this node a member; empty: none does.
std::string switch_of(const ClusterKeys &keys)
{
	for (const char *key :
	     {"bind", "join_bind", "advertise", "join_seed", "data_dir", "node_id_path", "token_path"})
		if (keys.names.contains(key))
			return keys.names.at(key);
	return keys.role == ClusterRole::control_plane ? "cluster.role" : "";
}

// Cluster settings on a standalone node are an error, because they indicate a mistake.
Result<> check_standalone(const ClusterKeys &keys)
{
	for (const auto &[key, is_set] : {std::pair("allow_loopback", keys.member.allow_loopback),
					  {"migrate_from_local", keys.member.migrate_from_local},
					  {"migrate_force", keys.member.migrate_force},
					  {"migrate_verify", keys.member.migrate_verify},
					  {"profile", keys.names.contains("profile")}})
		if (is_set)
			return refuse(text(name_of(keys, key),
					   ": no cluster is configured: add cluster.role: "
					   "control_plane, or a bind, join_seed or path"));
	return {};
}

// `name` is a key of the file or a command-line flag.
std::unexpected<Error> refuse_setting(const std::string &name, const std::string &why)
{
	return fail(ErrorKind::invalid_argument, text(name, ": ", why),
		    name.starts_with("--") ? ErrorCause::invalid_flag : ErrorCause::unspecified);
}

bool is_loopback(std::string_view host)
{
	return host.starts_with("127.") || host == "::1" || host == "localhost";
}

// Returns whether a seed is on another machine. A hostname is assumed to be remote.
bool is_elsewhere(const std::string &seed)
{
	const auto endpoint = parse_node_endpoint(seed);
	return !is_loopback(endpoint ? endpoint->host : seed.substr(0, seed.find(':')));
}

Result<> check_listeners(const ClusterConfig &cluster, const ClusterKeys &keys)
{
	if (!cluster.join_bind && cluster.bind.port == 65535)
		return refuse_setting(name_of(keys, "bind"),
				      "port 65535 leaves no port after it for the join "
				      "listener: set cluster.join_bind");
	const Endpoint join = join_bind_of(cluster);
	const bool is_same_address = join.address == cluster.bind.address || join.address.is_unspecified() ||
				     cluster.bind.address.is_unspecified();
	if (is_same_address && join.port == cluster.bind.port)
		return refuse_setting(name_of(keys, "join_bind"),
				      text(format_endpoint(join),
					   " is taken by the cluster listener: choose another port"));
	return {};
}

// Other members cannot reach a node that advertises a loopback address.
Result<> check_advertised(const ClusterConfig &cluster, const ClusterKeys &keys)
{
	if (!keys.names.contains("advertise") && cluster.bind.address.is_unspecified())
		return refuse(text("cluster.advertise: missing: ", name_of(keys, "bind"), ' ',
				   format_endpoint(cluster.bind),
				   " is a wildcard address; set the address that other nodes connect to"));
	const auto advertised = parse_node_endpoint(cluster.advertise);
	if (!advertised || !is_loopback(advertised->host) || cluster.allow_loopback)
		return {};
	const std::string name = name_of(keys, "advertise");
	const std::string fault =
		text(cluster.advertise, " is a loopback address, which other nodes cannot reach");
	constexpr const char *remedy = ": set an address of this node, or cluster.allow_loopback: true when "
				       "all nodes run on one host";
	if (!cluster.bind.address.is_loopback())
		return refuse_setting(
			name, text(fault, " though ", name_of(keys, "bind"), " is open to them", remedy));
	for (const std::string &seed : cluster.join_seeds)
		if (is_elsewhere(seed))
			return refuse_setting(name, text(fault, ", and ", name_of(keys, "join_seed"),
							 " names ", seed, remedy));
	return {};
}

// Only the node that creates the cluster can migrate its records. The other migration keys need that one.
Result<> check_migration(const ClusterConfig &cluster, const ClusterKeys &keys)
{
	if (cluster.migrate_from_local && !cluster.join_seeds.empty())
		return refuse(text(name_of(keys, "migrate_from_local"), ": conflicts with ",
				   name_of(keys, "join_seed"),
				   ": only the node that creates the cluster can migrate its records"));
	if ((cluster.migrate_force || cluster.migrate_verify) && !cluster.migrate_from_local)
		return refuse(text(name_of(keys, cluster.migrate_force ? "migrate_force" : "migrate_verify"),
				   ": has no effect without cluster.migrate_from_local: true"));
	return {};
}

// With fewer voters than the minimum, no voter could ever be removed.
Result<> check_voters(const ClusterConfig &cluster)
{
	if (cluster.desired_voters >= cluster.min_voters)
		return {};
	return refuse(text("integration.membership.desired_voters: ", cluster.desired_voters,
			   " is less than min_voters, ", cluster.min_voters, ": raise it, or set ",
			   "integration.membership.min_voters to ", cluster.desired_voters, " at most"));
}

// Fills the defaults that depend on other keys.
void complete(ClusterConfig &cluster, const std::string &state)
{
	if (cluster.advertise.empty())
		cluster.advertise = format_endpoint(cluster.bind);
	if (cluster.data_directory.empty())
		cluster.data_directory = state + "/cluster";
	if (cluster.node_id_path.empty())
		cluster.node_id_path = state + "/node_id";
	if (cluster.token_path.empty())
		cluster.token_path = state + "/bootstrap-token";
	if (cluster.desired_voters == 0)
		cluster.desired_voters = std::max(ClusterConfig().desired_voters, cluster.min_voters);
}

} // namespace

Result<> settle_cluster(ClusterKeys &keys, Config &config)
{
	NW_TRY(lay_over(config.flags, keys));
	settle_distribution(keys, config);
	const std::string name = switch_of(keys);
	if (name.empty())
		return check_standalone(keys);
	if (keys.role && keys.role != ClusterRole::control_plane)
		return refuse(text("cluster.role: ", keys.subscription ? "data_plane" : "standalone",
				   " conflicts with ", name,
				   ", which makes this node a member: remove one of the two"));
	ClusterConfig &cluster = keys.member;
	complete(cluster, config.paths.state);
	const auto checked = check_listeners(cluster, keys)
				     .and_then([&] { return check_advertised(cluster, keys); })
				     .and_then([&] { return check_migration(cluster, keys); })
				     .and_then([&] { return check_voters(cluster); });
	if (checked)
		config.cluster = cluster;
	return checked;
}

Endpoint join_bind_of(const ClusterConfig &cluster)
{
	return cluster.join_bind.value_or(
		Endpoint{cluster.bind.address, static_cast<std::uint16_t>(cluster.bind.port + 1)});
}

consensus::Timing timing_of(ClusterProfile profile)
{
	using std::chrono::milliseconds;
	consensus::Timing timing; // lan: the engine's own
	if (profile == ClusterProfile::lan)
		return timing;
	const int factor = profile == ClusterProfile::wan ? 3 : 1;
	timing.heartbeat = milliseconds(500) * factor;
	timing.election = milliseconds(2000) * factor;
	// With these profiles, a leader change alone can exceed the default timeout.
	timing.answer += consensus::patience_without_leader * timing.election;
	return timing;
}

std::string_view profile_name(ClusterProfile profile)
{
	return std::array{"lan", "reference", "wan"}.at(static_cast<std::size_t>(profile));
}

} // namespace neuwerk::daemon
