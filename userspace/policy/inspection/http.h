// Describes an HTTP message for the rules, and reads its target in the way that servers do.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::inspection {

struct Header {
	std::string_view name, value; // The name may have any letter case.
};
using Headers = std::span<const Header>;

struct Request {
	std::string_view method;
	std::string_view host;   // in lower case, without a port and a final dot
	std::string_view target; // as it was sent: the path, and perhaps a query
	Headers headers = {};    // with the pseudo-headers of HTTP/2
};

// Returns the percent-decoded path of a target, without plain `.` segments. Returns nullopt if servers may
// disagree about the resource that it names: for another dot segment, an empty segment, a backslash, a
// control character, a fragment, invalid percent-encoding, or an encoded percent sign that hides one of
// these.
[[nodiscard]] std::optional<std::string> decoded_path(std::string_view target);

// Returns the decoded paths that servers may take a target for. Returns none if they cannot be listed: for a
// control character, a fragment, %uXXXX, or too many readings.
[[nodiscard]] std::vector<std::string> path_readings(std::string_view target);

// Removes `;parameters` from each segment.
[[nodiscard]] std::string without_parameters(std::string_view path);

} // namespace neuwerk::inspection
