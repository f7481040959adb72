// Renders the responses of the distribution routes.
#pragma once

#include "controller/modes/distribution/control_plane.h"

#include <boost/json/object.hpp>

#include <string>

namespace neuwerk::daemon {

inline constexpr std::size_t missing_limit_count = 100; // nodes that a progress names; it counts all

[[nodiscard]] std::string nodes_json(const v1::Fleet &fleet, const Published &now, std::int64_t now_ms);
[[nodiscard]] boost::json::object progress_object(const FleetStatus &status, std::int64_t now_ms);
// Names the nodes that lack the current revision or its confirmation.
[[nodiscard]] std::vector<std::string> unconfirmed_nodes(const FleetStatus &status);
[[nodiscard]] std::string hash_json(const Published &now, const std::string &signing_key);
[[nodiscard]] std::string status_json(const std::string &node_id,
				      const distribution::SubscriberStatus &status);

// Returns the error of the last bundle or of the cache, or "" if there is none.
[[nodiscard]] std::string reload_error_of(const v1::Report &report);

} // namespace neuwerk::daemon
