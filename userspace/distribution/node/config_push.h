// Handles policy writes in the format of Runway's API: {"Success", "Timestamp", "Changes"}.
#pragma once

#include "distribution/node/control_plane.h"

#include <array>
#include <string_view>

namespace neuwerk::api {

inline constexpr std::size_t push_limit_bytes = std::size_t{10} << 20;
inline constexpr std::size_t change_limit_count = 1000; // named in an answer
inline constexpr std::array<std::string_view, 8> push_parameters = {
	"message", "confirm", "canary", "waves", "soak", "timeout", "max_failures", "max_denied"};

// 400: it is no valid policy; 422: it is one that cannot be enforced.
[[nodiscard]] Response push_config(Services &services, daemon::ControlPlane &control_plane, const Call &call);
// Reports the outcome of a write, and lists its changes.
[[nodiscard]] Response change_response(Services &services, const Result<PolicyWritten> &written);

} // namespace neuwerk::api
