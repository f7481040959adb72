// Collects the cluster settings of config.yaml and the flags, each with the name of its key or flag. This
// header is private to the module.
#pragma once

#include "base/address.h"
#include "controller/config/section.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

// A value and the name that an operator gave it under: "cluster.bind", "--cluster-bind".
template <typename Value>
struct Given {
	Value value;
	std::string name;
};
template <typename Value>
using MaybeGiven = std::optional<Given<Value>>;

enum class ClusterRole { standalone, control_plane, data_plane };

struct ClusterKeys {
	MaybeGiven<ClusterRole> role;
	// Any of these makes this node a member.
	MaybeGiven<Endpoint> bind, join_bind;
	MaybeGiven<std::string> advertise, data_directory, node_id_path, token_path;
	MaybeGiven<std::vector<std::string>> join_seeds;
	// These only apply to a member.
	MaybeGiven<bool> allow_loopback, migrate_from_local, migrate_force, migrate_verify;
	MaybeGiven<ClusterProfile> profile;
	std::uint32_t min_voters = ClusterConfig{}.min_voters;
	std::uint32_t desired_voters = 0; // 0: not given
	std::uint32_t certificate_life_s = ClusterConfig{}.certificate_life_s;
	std::optional<PublicationConfig> publication;
	std::optional<SubscriptionConfig> subscription;
};

// The sections cluster and integration.
[[nodiscard]] ConfigKeys cluster_keys(Config &config, ClusterKeys &out);

// Overrides keys with flags. Fails with invalid_argument, "--cluster-bind: …".
[[nodiscard]] Result<> lay_over(const ClusterFlags &flags, ClusterKeys &keys);

} // namespace neuwerk::daemon
