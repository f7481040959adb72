// Declares the transport of HTTP requests to an appliance, over the local Unix socket or HTTPS.
#pragma once

#include "base/result.h"

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace neuwerk::cli {

using Headers = std::vector<std::pair<std::string, std::string>>;

struct Request {
	std::string method = "GET";
	std::string path; // with the query, escaped
	std::string body = {};
	std::string content_type = {}; // with a body
	Headers headers = {};
	std::chrono::seconds patience{10}; // timeout for the whole response; not for streams
	int accept_status = 0;             // counts as success, besides 200 to 299
	bool has_end = false;              // for stream(): a download, which ends normally
};

struct Response {
	int status = 0;
	Headers headers; // names in lower case
	std::string body;

	[[nodiscard]] std::string header(std::string_view name) const; // the first; empty when there is none
	[[nodiscard]] std::vector<std::string> all(std::string_view name) const;
};

class Transport {
public:
	static constexpr std::size_t answer_limit_bytes = 256 << 20;
	// Event streams carry a comment every 15 s: one that is silent for so long is dead.
	static constexpr int silence_limit_s = 60;
	static constexpr int connect_timeout_s = 10;

	virtual ~Transport() = default;

	// Returns a response with any status. Errors name the peer and are transport failures: no socket, no
	// connection, an untrusted certificate or a timeout.
	[[nodiscard]] virtual Result<Response> exchange(const Request &request) = 0;

	// Passes the body of a 200 response to `take` in chunks, until `take` returns false. Any other
	// response is returned with its body. `opened` is called once, before the first chunk. The end of the
	// stream is an error unless the request has `has_end`.
	[[nodiscard]] virtual Result<Response> stream(const Request &request,
						      const std::function<void()> &opened,
						      const std::function<bool(std::string_view)> &take) = 0;

	// After exchange() has failed, returns whether the request was sent and its outcome is unknown.
	[[nodiscard]] virtual bool was_cut_off() const
	{
		return false;
	}
};

// Where an appliance is found. Either a socket, a server or a cluster listener.
struct Target {
	std::string socket;
	std::string server; // "https://10.0.0.1:8443"
	std::string token;
	std::string ca;               // PEM file, trusted besides the system's
	std::string cluster = {};     // "10.0.0.1:9600"
	std::string cluster_tls = {}; // directory of the client certificate
};

struct TransportOptions {
	Target target;
	std::function<void(std::string_view line)> debug; // optional; gets headers with secrets redacted
	// Called about once a second while an exchange waits, and with 0 at its end when it was called
	// before.
	std::function<void(std::chrono::seconds waited)> progress;
};

[[nodiscard]] std::unique_ptr<Transport> curl_transport(TransportOptions options);

// Opens a TCP connection to "host:port", without a proxy, and closes it: how long that took. Fails with
// unavailable.
inline constexpr std::chrono::milliseconds reach_timeout{3000};
[[nodiscard]] Result<std::chrono::microseconds> reach_by_tcp(const std::string &endpoint);

} // namespace neuwerk::cli
