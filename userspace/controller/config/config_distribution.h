// The keys of the Distribution plane and of the admin listener. Inside this room only.
#pragma once

#include "controller/config/config_cluster_keys.h"

namespace neuwerk::daemon {

// cluster.distribution, or the section that has the name of the role. After the role and the Store's keys.
void read_distribution(ConfigReader &cluster, ClusterKeys &out);
// Fills what depends on other sections.
void settle_distribution(const ClusterKeys &keys, Config &config);

void read_admin(ConfigReader &admin, Config &out);

void read_interval(ConfigReader &section, std::string_view key, Duration &out, Duration min, Duration max);
[[nodiscard]] std::string format_interval(Duration interval); // as the keys take it

} // namespace neuwerk::daemon
