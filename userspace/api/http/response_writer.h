// Serializes responses, and adds the default headers.
#pragma once

#include "api/http/http.h"

#include <string>
#include <string_view>

namespace neuwerk::api {

// The properties of a response that depend on its request.
struct Framing {
	bool keep_alive = true;
	bool is_head = false;   // the method is HEAD: no body, the same header
	bool is_http10 = false; // no chunked encoding
	std::string_view path;  // raw
};

// Returns the status line and the headers. A body follows unchanged, and a stream follows in chunks.
[[nodiscard]] std::string write_head(const Response &response, const Framing &framing);
// The same for the metrics listener, which has only GET routes and no streams.
[[nodiscard]] std::string write_metrics_head(const Response &response, const Framing &framing);

[[nodiscard]] bool has_body(const Response &response, const Framing &framing);

// Encodes a part of a stream as one chunk (RFC 9112 §7.1). HTTP/1.0 gets the bytes unchanged.
[[nodiscard]] std::string write_chunk(std::string_view bytes, const Framing &framing);
[[nodiscard]] std::string_view last_chunk(const Framing &framing);

} // namespace neuwerk::api
