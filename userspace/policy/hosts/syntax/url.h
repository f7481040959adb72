// Reads the URL of a request that a policy test or `explain` asks about.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::hosts {

struct Url {
	bool is_https;
	std::string host; // a name as parse_name() returns it, or an address without brackets
	std::uint16_t port;
	std::string target; // the path and query as written, so that the rules see what a client would send
};

[[nodiscard]] bool looks_like_url(std::string_view written);
[[nodiscard]] Result<Url> parse_url(std::string_view written);
// Returns whether the text may be an HTTP method or the name of a header (RFC 9110 §5.6.2).
[[nodiscard]] bool is_http_token(std::string_view written);

} // namespace neuwerk::hosts
