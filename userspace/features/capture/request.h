// Reads what a client wants to capture from the query of its request.
#pragma once

#include "abi/capture.h"
#include "api/http/http.h"
#include "dataplane/corridor.h"

namespace neuwerk::capture {

inline constexpr std::uint64_t duration_limit_s = 86'400, packet_limit_count = 1'000'000'000;
inline constexpr std::uint64_t file_min_bytes = 16 << 10, file_limit_bytes = std::uint64_t{64} << 30;

struct Request {
	nw_capture_settings settings{};
	std::vector<std::string> interfaces; // of all ports, by index
	std::vector<std::string> rules;      // "group" or "group/rule"; empty: all packets
	std::string expression;
	std::uint64_t duration_s = 600;
	std::uint64_t packet_count = packet_limit_count;
	std::uint64_t file_bytes = 100 << 20;
};

[[nodiscard]] Result<Request> read_request(const api::Call &call, std::span<const dataplane::PortSpec> ports);

// Also names NW_CAPTURE_GENERATED.
[[nodiscard]] std::string_view verdict_label(unsigned verdict);

} // namespace neuwerk::capture
