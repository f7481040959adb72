// Defines the limits and status codes that both ends of a stream share.
#pragma once

#include "base/clock.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::distribution {

inline constexpr std::uint16_t default_port = 9443;
inline constexpr std::uint32_t relay_depth_limit = 2;
inline constexpr Duration heartbeat_min = std::chrono::milliseconds(100),
			  heartbeat_max = std::chrono::hours(1);
inline constexpr Duration server_keepalive = std::chrono::seconds(15); // of silence, then a ping
inline constexpr std::size_t node_id_limit_bytes = 128;
inline constexpr std::size_t fleet_node_limit_bytes = 4096; // all that is kept about one node
inline constexpr std::size_t behind_batch_count = 250;      // nodes in one message of a relay

// Selects the software versions that a parent serves.
enum class SkewPolicy { same_minor, n_minus_1 };

// The numbers are gRPC's.
enum class StatusCode {
	ok = 0,
	invalid_argument = 3,
	deadline_exceeded = 4,
	already_exists = 6,
	permission_denied = 7,
	resource_exhausted = 8,
	failed_precondition = 9,
	aborted = 10,
	unavailable = 14,
};

// The final status of a stream.
struct Status {
	StatusCode code;
	std::string what;
	bool is_about_certificates = false; // The TLS handshake failed on either side.
	bool operator==(const Status &) const = default;
};

[[nodiscard]] inline std::string_view name_of(StatusCode code)
{
	constexpr std::string_view names[] = {"OK",
					      "CANCELLED",
					      "UNKNOWN",
					      "INVALID_ARGUMENT",
					      "DEADLINE_EXCEEDED",
					      "NOT_FOUND",
					      "ALREADY_EXISTS",
					      "PERMISSION_DENIED",
					      "RESOURCE_EXHAUSTED",
					      "FAILED_PRECONDITION",
					      "ABORTED",
					      "OUT_OF_RANGE",
					      "UNIMPLEMENTED",
					      "INTERNAL",
					      "UNAVAILABLE",
					      "DATA_LOSS",
					      "UNAUTHENTICATED"};
	const auto index = static_cast<std::size_t>(code);
	return index < std::size(names) ? names[index] : "UNKNOWN";
}

// Such an id is safe in a path, a key and a line of the log.
inline constexpr std::string_view node_id_rule = "1 to 128 letters, digits, dots, hyphens and underscores";
[[nodiscard]] inline bool is_node_id(std::string_view id)
{
	return id.size() <= node_id_limit_bytes && id.find_first_not_of('.') != std::string_view::npos &&
	       std::ranges::all_of(id, [](char c) {
		       return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
			      c == '.' || c == '-' || c == '_';
	       });
}

[[nodiscard]] constexpr std::int64_t in_ms(Duration time)
{
	return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
}

} // namespace neuwerk::distribution
