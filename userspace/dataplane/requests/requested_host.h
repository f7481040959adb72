// Describes the host that a request asks for.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::dataplane {

struct RequestedHost {
	// In lower case, without port, brackets or final dot. It is empty if the request names no host.
	std::string name = {};
	bool is_readable = true; // false: a server may read any name in the request
	bool is_tunnel = false;  // The request is a CONNECT, so the name is not that of the server.

	// Parses the value of a Host header.
	[[nodiscard]] static RequestedHost of(std::string_view authority);
	[[nodiscard]] static RequestedHost unreadable()
	{
		return {.is_readable = false};
	}
	bool operator==(const RequestedHost &) const = default;
};

using RequestedHosts = std::vector<RequestedHost>;

inline constexpr std::size_t host_limit_count = 64; // different hosts that one segment completes

// Appends a new host. Beyond the limit, the last one becomes unreadable.
void add_host(RequestedHosts &hosts, RequestedHost host);

} // namespace neuwerk::dataplane
