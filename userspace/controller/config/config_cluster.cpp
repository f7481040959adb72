// Decides whether this node is a cluster member, and checks the constraints between cluster keys.
//
// Keys (cluster.store.bind or cluster.bind) and flags (--cluster-bind) are merged into ClusterKeys. If they
// enable a cluster, they are validated and become a ClusterConfig.
#include "base/error_cause.h"
#include "base/node_endpoint.h"
#include "base/text.h"
#include "store/consensus/leader_timeout.h"
#include "controller/config/config_cluster_keys.h"
#include "controller/config/config_distribution.h"
#include "controller/config/config_sections.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

// The name of a key or flag that makes this node a member; empty: none does.
std::string switch_of(const ClusterKeys &keys)
{
	std::string name;
	const auto look = [&](const auto &key) {
		if (key && name.empty())
			name = key->name;
	};
	look(keys.bind);
	look(keys.join_bind);
	look(keys.advertise);
	look(keys.join_seeds);
	look(keys.data_directory);
	look(keys.node_id_path);
	look(keys.token_path);
	if (name.empty() && keys.role && keys.role->value == ClusterRole::control_plane)
		name = keys.role->name;
	return name;
}

// Cluster settings on a standalone node are an error, because they indicate a mistake.
Result<> check_standalone(const ClusterKeys &keys)
{
	std::string name;
	for (const auto *key :
	     {&keys.allow_loopback, &keys.migrate_from_local, &keys.migrate_force, &keys.migrate_verify})
		if (*key && (*key)->value && name.empty())
			name = (*key)->name;
	if (keys.profile && name.empty())
		name = keys.profile->name;
	if (name.empty())
		return {};
	return refuse(text(name, ": no cluster is configured: add cluster.role: control_plane, or a bind, "
				 "join_seed or path"));
}

template <typename Value>
std::string name_of(const MaybeGiven<Value> &key, const char *otherwise)
{
	return key ? key->name : otherwise;
}

// `name` is a key of the file or a command-line flag.
tl::unexpected<Error> refuse_setting(const std::string &name, const std::string &why)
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
	if (!keys.join_bind && cluster.bind.port == 65535)
		return refuse_setting(keys.bind->name, "port 65535 leaves no port after it for the join "
						       "listener: set cluster.join_bind");
	const Endpoint join = join_bind_of(cluster);
	const bool is_same_address = join.address == cluster.bind.address || join.address.is_unspecified() ||
				     cluster.bind.address.is_unspecified();
	if (is_same_address && join.port == cluster.bind.port)
		return refuse_setting(name_of(keys.join_bind, "cluster.join_bind"),
				      text(format_endpoint(join),
					   " is taken by the cluster listener: choose another port"));
	return {};
}

// Other members cannot reach a node that advertises a loopback address.
Result<> check_advertised(const ClusterConfig &cluster, const ClusterKeys &keys)
{
	if (!keys.advertise && cluster.bind.address.is_unspecified())
		return refuse(text("cluster.advertise: missing: ", keys.bind->name, ' ',
				   format_endpoint(cluster.bind),
				   " is a wildcard address; set the address that other nodes connect to"));
	const auto advertised = parse_node_endpoint(cluster.advertise);
	if (!advertised || !is_loopback(advertised->host) || cluster.allow_loopback)
		return {};
	const std::string name = name_of(keys.advertise, "cluster.advertise");
	const std::string fault =
		text(cluster.advertise, " is a loopback address, which other nodes cannot reach");
	constexpr const char *remedy = ": set an address of this node, or cluster.allow_loopback: true when "
				       "all nodes run on one host";
	if (!cluster.bind.address.is_loopback())
		return refuse_setting(name,
				      text(fault, " though ", keys.bind->name, " is open to them", remedy));
	for (const std::string &seed : cluster.join_seeds)
		if (is_elsewhere(seed))
			return refuse_setting(
				name, text(fault, ", and ", keys.join_seeds->name, " names ", seed, remedy));
	return {};
}

// Only the node that creates the cluster can migrate its records. The other migration keys need that one.
Result<> check_migration(const ClusterConfig &cluster, const ClusterKeys &keys)
{
	if (cluster.migrate_from_local && !cluster.join_seeds.empty())
		return refuse(text(keys.migrate_from_local->name, ": conflicts with ", keys.join_seeds->name,
				   ": only the node that creates the cluster can migrate its records"));
	for (const auto *key : {&keys.migrate_force, &keys.migrate_verify})
		if (*key && (*key)->value && !cluster.migrate_from_local)
			return refuse(text((*key)->name, ": has no effect without "
							 "cluster.migrate_from_local: true"));
	return {};
}

// With fewer voters than the minimum, no voter could ever be removed.
Result<> check_voters(const ClusterKeys &keys)
{
	if (keys.desired_voters == 0 || keys.desired_voters >= keys.min_voters)
		return {};
	return refuse(text("integration.membership.desired_voters: ", keys.desired_voters,
			   " is less than min_voters, ", keys.min_voters, ": raise it, or set ",
			   "integration.membership.min_voters to ", keys.desired_voters, " at most"));
}

ClusterConfig cluster_of(const ClusterKeys &keys, const std::string &state)
{
	const ClusterConfig defaults;
	const auto or_default = [](const auto &key, const auto &otherwise) {
		return key ? key->value : otherwise;
	};
	ClusterConfig cluster;
	cluster.bind = or_default(keys.bind, defaults.bind);
	if (keys.join_bind)
		cluster.join_bind = keys.join_bind->value;
	cluster.advertise = or_default(keys.advertise, format_endpoint(cluster.bind));
	cluster.allow_loopback = or_default(keys.allow_loopback, false);
	cluster.join_seeds = or_default(keys.join_seeds, std::vector<std::string>{});
	cluster.data_directory = or_default(keys.data_directory, state + "/cluster");
	cluster.node_id_path = or_default(keys.node_id_path, state + "/node_id");
	cluster.token_path = or_default(keys.token_path, state + "/bootstrap-token");
	cluster.migrate_from_local = or_default(keys.migrate_from_local, false);
	cluster.migrate_force = or_default(keys.migrate_force, false);
	cluster.migrate_verify = or_default(keys.migrate_verify, false);
	cluster.profile = or_default(keys.profile, ClusterProfile::lan);
	cluster.min_voters = keys.min_voters;
	cluster.desired_voters = keys.desired_voters != 0
					 ? keys.desired_voters
					 : std::max(defaults.desired_voters, keys.min_voters);
	cluster.certificate_life_s = keys.certificate_life_s;
	return cluster;
}

} // namespace

Result<> settle_cluster(ClusterKeys keys, Config &config)
{
	if (const auto laid = lay_over(config.flags, keys); !laid)
		return laid;
	settle_distribution(keys, config);
	const std::string name = switch_of(keys);
	if (name.empty())
		return check_standalone(keys);
	if (keys.role && keys.role->value != ClusterRole::control_plane)
		return refuse(text(keys.role->name, keys.subscription ? ": data_plane" : ": standalone",
				   " conflicts with ", name,
				   ", which makes this node a member: remove one of the two"));
	const ClusterConfig cluster = cluster_of(keys, config.paths.state);
	const auto checked = check_listeners(cluster, keys)
				     .and_then([&] { return check_advertised(cluster, keys); })
				     .and_then([&] { return check_migration(cluster, keys); })
				     .and_then([&] { return check_voters(keys); });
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
	switch (profile) {
	case ClusterProfile::lan:
		return "lan";
	case ClusterProfile::reference:
		return "reference";
	case ClusterProfile::wan:
		return "wan";
	}
	return {};
}

} // namespace neuwerk::daemon
