// Declares the tables and readers that several source files share. This header is private to the module.
#pragma once

#include "controller/config/config_cluster_keys.h"

namespace neuwerk::daemon {

inline constexpr std::uint32_t flow_limit_max = 1'000'000'000;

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
[[nodiscard]] ConfigKeys gossip_keys(Config &config, ConfigDraft &draft);
[[nodiscard]] ConfigKeys idle_keys(Config &config, ConfigDraft &draft);

void read_uplink_nat(ConfigReader &port, DataplaneConfig &out); // of the last port
[[nodiscard]] std::string yaml_uplink_nat(const UplinkNat &uplink);
[[nodiscard]] KeyValue side_value(nw_side &out);
void read_idle_dataplane(ConfigReader &dataplane, Config &config); // and two aliases of keys under `dns`
void add_host_service_warnings(Config &config);

// Membership is decided after all sections, because it depends on the flags and the paths. An error names its
// key or flag.
[[nodiscard]] Result<> settle_cluster(ClusterKeys keys, Config &config);
[[nodiscard]] Result<> settle_records(bool is_key_set, Config &config); // after that

// Fails when `written` cannot be the name of a network interface.
[[nodiscard]] Result<std::string> parse_interface(const std::string &written);

} // namespace neuwerk::daemon
