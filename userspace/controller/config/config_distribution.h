// Declares the keys of policy distribution. This header is private to the module.
#pragma once

#include "controller/config/config_cluster_keys.h"

namespace neuwerk::daemon {

// Reads cluster.distribution, or the section named after the role. Call it after reading the role and the
// keys of the store.
void read_distribution(ConfigReader &cluster, ClusterKeys &out);
// Fills what depends on other sections.
void settle_distribution(const ClusterKeys &keys, Config &config);

[[nodiscard]] ConfigKeys distribution_keys(const Config &config); // read_distribution reads them.

} // namespace neuwerk::daemon
