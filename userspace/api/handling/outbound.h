// Sends HTTP requests to other servers, and parses their URLs.
#pragma once

#include "base/result.h"

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::api {

struct Url {
	std::string scheme;    // lower-case
	std::string host;      // lower-case, without the brackets of IPv6; empty: the URL names none
	std::string port = {}; // empty: the default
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
	std::size_t limit_bytes = std::size_t{1} << 20; // of the body, after decompression
	bool accepts_compression = false;
	long redirect_limit_count = 0; // An https URL never leads to http.
	std::string proxy = {};        // empty: taken from the environment
	// Gets the body of a response with status 200 as it arrives, instead of `body`. False ends the
	// transfer.
	std::function<bool(std::string_view)> on_data = {};
	std::function<bool()> is_cancelled = {}; // polled about once a second
};
struct OutboundResponse {
	int status;
	std::string body;
	std::map<std::string, std::string> headers = {}; // only those that feeds need
	std::int64_t retry_after_s = 0;
};

// Fails with unavailable and the transport's reason.
[[nodiscard]] Result<OutboundResponse> fetch(const OutboundRequest &request);

} // namespace neuwerk::api
