// Declares the tables and readers that several source files share. This header is private to the module.
#pragma once

#include "controller/config/section.h"

namespace neuwerk::daemon {

inline constexpr std::uint32_t flow_limit_max = 1'000'000'000;

enum class ClusterRole { standalone, control_plane, data_plane };

// Collects the settings of the section `cluster` and of the flags.
struct ClusterKeys {
	std::optional<ClusterRole> role;
	ClusterConfig member{.desired_voters = 0}; // 0: not given
	// The name under which each key of the store was given: "bind" has "cluster.bind" or
	// "--cluster-bind".
	std::map<std::string, std::string> names;
	std::optional<PublicationConfig> publication;
	std::optional<SubscriptionConfig> subscription;
};

// Holds the values that reach the Config only after other keys were read.
struct ConfigDraft {
	ClusterKeys cluster;
	AdminConfig admin;
	bool has_admin = false, is_records_key_set = false;
	std::optional<bool> passes_requests;
	std::uint32_t unused_number = 0; // for the keys that have no effect
	std::string unused_text;
	bool unused_flag = false;
};

[[nodiscard]] ConfigKeys dataplane_keys(Config &config);
[[nodiscard]] ConfigKeys nat_keys(DataplaneConfig &out);
[[nodiscard]] ConfigKeys admission_keys(nw_admission_limits &out);
[[nodiscard]] ConfigKeys host_service_keys(DataplaneConfig &out);
[[nodiscard]] ConfigKeys listener_keys(Config &config, ConfigDraft &draft);
[[nodiscard]] ConfigKeys cluster_keys(Config &config, ClusterKeys &out); // and `integration`
[[nodiscard]] ConfigKeys distribution_keys(const Config &config);        // read_distribution reads them.
[[nodiscard]] ConfigKeys gossip_keys(Config &config, ConfigDraft &draft);
[[nodiscard]] ConfigKeys idle_keys(Config &config, ConfigDraft &draft);

void read_uplink_nat(ConfigReader &port, DataplaneConfig &out); // of the last port
[[nodiscard]] std::string yaml_uplink_nat(const UplinkNat &uplink);
[[nodiscard]] KeyValue side_value(nw_side &out);
void add_host_service_warnings(Config &config);

// Overrides keys with flags. Fails with invalid_argument, "--cluster-bind: …".
[[nodiscard]] Result<> lay_over(const ClusterFlags &flags, ClusterKeys &keys);

// Reads cluster.distribution, or the section named after the role. Call it after reading the role and the
// keys of the store.
void read_distribution(ConfigReader &cluster, ClusterKeys &out);
// Fills what depends on other sections.
void settle_distribution(const ClusterKeys &keys, Config &config);

// Membership is decided after all sections, because it depends on the flags and the paths. An error names its
// key or flag.
[[nodiscard]] Result<> settle_cluster(ClusterKeys &keys, Config &config);
[[nodiscard]] Result<> settle_records(bool is_key_set, Config &config); // after that

// Fails when `written` cannot be the name of a network interface.
[[nodiscard]] Result<std::string> parse_interface(const std::string &written);

} // namespace neuwerk::daemon
