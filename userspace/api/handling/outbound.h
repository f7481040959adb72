// What the API asks of other servers over HTTP, and how addresses of other servers are written.
#pragma once

#include "base/result.h"

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::api {

struct Url {
	std::string scheme; // lower-case
	std::string host;   // lower-case, without the brackets of IPv6; empty: the URL names none
};

// An absolute URL. Fails with invalid_argument and the reason alone ("relative URL without a scheme").
[[nodiscard]] Result<Url> parse_url(std::string_view text);

// https, or http to this machine itself: localhost, 127.0.0.0/8 or ::1.
[[nodiscard]] bool is_safe_to_call(const Url &url);

struct OutboundRequest {
	std::string url;
	long timeout_ms;
	std::vector<std::string> headers = {}; // "Name: value"
	std::string form = {};                 // the body of a POST; empty: the method is GET
	std::string ca_pem = {};               // replaces the system's CAs
	bool wants_body = true;
};
struct OutboundResponse {
	int status;
	std::string body;
};

// Follows no redirect. Fails with unavailable and the transport's reason.
[[nodiscard]] Result<OutboundResponse> fetch(const OutboundRequest &request);

} // namespace neuwerk::api
