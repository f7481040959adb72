// Declares the section readers that several source files share. This header is private to the module.
#pragma once

#include "controller/config/section.h"

#include <functional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

// A configuration, and which keys the file gave.
struct ReadConfig {
	Config config;
	ConfigReader::Written written;
};
// As parse_config.
[[nodiscard]] Result<ReadConfig> read_all(std::string_view yaml, const ClusterFlags &flags,
					  ConfigSections sections);

void read_dataplane(ConfigReader &dataplane, DataplaneConfig &out);
void read_uplink_nat(ConfigReader &port, DataplaneConfig &out); // of the last port
[[nodiscard]] std::string yaml_uplink_nat(const UplinkNat &uplink);
void read_nat_and_admission(ConfigReader &dataplane, DataplaneConfig &out);
void explain_nat_and_admission(ConfigPage &page, const DataplaneConfig &config);
void read_host_services(ConfigReader &dataplane, DataplaneConfig &out); // after the ports and `ipv6`
void add_host_service_warnings(Config &config);
[[nodiscard]] Result<> read_side(const std::string &written, nw_side &out);

// Reads http, metrics, api and storage, which set the listeners and their limits.
void read_listeners(ConfigReader &top, Config &out);

// Handles `cluster` and `integration`. Membership is decided after all other sections, because it depends on
// the flags and the paths of `out`. An error names its key or flag.
using SettleCluster = std::function<Result<>(Config &out)>;
[[nodiscard]] SettleCluster read_cluster(ConfigReader &top, std::string &zone);

// These read the keys and whole sections that are accepted but have no effect.
void read_idle_bootstrap(ConfigReader &bootstrap);
void read_idle_dataplane(ConfigReader &dataplane, Config &config); // and two aliases of keys under `dns`
void read_idle_integration(ConfigReader &integration);
void read_idle_membership(ConfigReader &membership);
void read_idle_sections(ConfigReader &top, Config &config); // and the one key of `runtime` that has an effect
// Produces one warning for each such key in the file.
[[nodiscard]] std::vector<std::string> idle_warnings(const ConfigReader::Written &written);

// An absolute path without a trailing slash.
[[nodiscard]] Result<std::string> parse_path(const std::string &written);

// Fails when `written` cannot be the name of a network interface.
[[nodiscard]] Result<> read_interface(const std::string &written, std::string &out);

} // namespace neuwerk::daemon
