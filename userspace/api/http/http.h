// Defines HTTP requests and responses for handlers, without exposing Beast.
#pragma once

#include "base/error_codes.h"
#include "base/fd.h"
#include "base/result.h"
#include "store/identity/identity.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace neuwerk::api {

enum class Method { get, put, post, patch, erase };

// The source of a streamed response body, such as server-sent events.
class StreamSource {
public:
	virtual ~StreamSource() = default;
	// Returns the body bytes that are ready, which may be none. It runs on the server's thread.
	[[nodiscard]] virtual std::string take() = 0;
	[[nodiscard]] virtual bool ended() const = 0;
	// The source calls `wake` when it has data or has ended. `wake` is cheap and safe from every thread.
	virtual void on_ready(std::function<void()> wake) = 0;
};

using Headers = std::vector<std::pair<std::string, std::string>>;

struct Response {
	int status = 200;
	std::string body;
	std::string content_type = "application/json"; // ignored without a body
	Headers headers;                               // additional headers; they override the defaults
	std::shared_ptr<StreamSource> stream;          // instead of a body
	std::shared_ptr<Fd> tunnel = {};               // replaces all else: a WebSocket relays this socket
};

struct Request {
	Method method;
	std::string path;  // raw, as sent, without the query
	std::string query; // raw, without '?'
	Headers headers;
	std::string body;
	std::string peer; // address of the client; "local" on the Unix socket

	// The first header of that name; names are compared without case.
	[[nodiscard]] std::optional<std::string_view> header(std::string_view name) const;
};

// Names of header fields are compared without case (ASCII).
[[nodiscard]] bool equal_names(std::string_view a, std::string_view b);

// The argument of a handler: the request and the results of routing.
struct Call {
	const Request &request;
	identity::Subject subject;           // empty sub on open routes
	std::vector<std::string> parameters; // of the path, percent-decoded, in order
	bool is_local = false; // It arrived on the Unix socket of this node or of the forwarding node.
	// Returns the decoded values of a query key in order. Filters combine repeated keys with OR.
	[[nodiscard]] std::vector<std::string> query_values(std::string_view key) const;
	[[nodiscard]] std::optional<std::string> query_value(std::string_view key) const; // the last one
};

// {"error": "<what>"} with the status of its kind. A header names the cause (base/error_cause.h).
[[nodiscard]] Response error_response(const Error &error);
[[nodiscard]] Response error_response(int status, std::string_view what, ErrorCause cause = {});

// Reported once per exchange, from any thread, for logs and metrics. `route` is the template
// ("/api/v1/…/{id}"), "/ui" for the console, "unmatched" for an unknown API path, or "malformed" for an
// invalid request.
struct Exchange {
	std::string_view method, route;
	int status;
	double seconds;
};
// The labels `outcome` and `reason` of the metric http_auth_total.
struct AuthOutcome {
	std::string_view outcome, reason;
	// Both are set if a known caller may not make this change.
	const Request *refused_change = nullptr;
	const identity::Subject *subject = nullptr;
};

} // namespace neuwerk::api
