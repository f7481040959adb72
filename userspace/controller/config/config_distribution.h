// Reads the keys of policy distribution and of the admin listener. This header is private to the module.
#pragma once

#include "controller/config/config_cluster_keys.h"

namespace neuwerk::daemon {

// Reads cluster.distribution, or the section named after the role. Call it after reading the role and the
// keys of the store.
void read_distribution(ConfigReader &cluster, ClusterKeys &out);
// Fills what depends on other sections.
void settle_distribution(const ClusterKeys &keys, Config &config);

void read_admin(ConfigReader &admin, Config &out);

void read_interval(ConfigReader &section, std::string_view key, Duration &out, Duration min, Duration max);
[[nodiscard]] std::string format_interval(Duration interval); // as the keys take it

} // namespace neuwerk::daemon
