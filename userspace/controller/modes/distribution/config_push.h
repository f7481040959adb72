// Handles policy writes in the format of Runway's API: {"Success", "Timestamp", "Changes"}.
#pragma once

#include "controller/modes/distribution/control_plane.h"

#include <array>
#include <string_view>

namespace neuwerk::api {

inline constexpr std::size_t push_limit_bytes = std::size_t{10} << 20;
inline constexpr std::size_t change_limit_count = 1000; // named in an answer
// An answer waits so long for the data planes. The header `Prefer: wait=SECONDS` changes that.
inline constexpr std::uint64_t delivery_wait_s = 5, delivery_wait_max_s = 20;
inline constexpr std::array<std::string_view, 8> push_parameters = {
	"message", "confirm", "canary", "waves", "soak", "timeout", "max_failures", "max_denied"};

// Answers 400 for an invalid policy, and 422 for one that cannot be enforced.
[[nodiscard]] Response push_config(Services &services, daemon::ControlPlane &control_plane, const Call &call);
[[nodiscard]] Response adopt_fleet(Services &services, daemon::ControlPlane &control_plane, const Call &call);
// Reports the outcome of a write, its changes, and the data planes that lack it. `control_plane` may be null.
[[nodiscard]] Response change_response(Services &services, const daemon::ControlPlane *control_plane,
				       const Call &call, const Result<PolicyWritten> &written);

} // namespace neuwerk::api
