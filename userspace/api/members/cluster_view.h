// Renders the cluster state for the API: the member list, stats.cluster and cluster info.
#pragma once

#include "api/http/cluster.h"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::api {

// Returns the UUID's 128 bits as a decimal number, the form that the cluster routes use. Other text is
// returned unchanged.
[[nodiscard]] std::string decimal_node_id(std::string_view node_id);

[[nodiscard]] boost::json::array members_of(const ClusterState &state);
// The leader first, then by decimal node id, compared as text.
[[nodiscard]] boost::json::object stats_of(const ClusterState &state);
// `now_ms`: Unix time, of the view.
[[nodiscard]] boost::json::object info_of(const ClusterState &state, std::int64_t now_ms);

} // namespace neuwerk::api
