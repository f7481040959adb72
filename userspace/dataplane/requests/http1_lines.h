// Parses single lines of HTTP/1 as leniently as any server might. All input is in lower case.
#pragma once

#include "dataplane/requests/requested_host.h"

#include <cstdint>
#include <optional>

namespace neuwerk::dataplane {

inline constexpr std::string_view http2_preface_line = "pri * http/2.0";

// Some servers ignore the body of these methods, and read it as the next request.
[[nodiscard]] bool is_method_without_body(std::string_view method);

struct RequestLine {
	bool is_request = false;   // Some server may read a request in the line, or in its last part.
	bool is_regular = false;   // It consists of a method, a target and HTTP/1.0 or HTTP/1.1.
	RequestedHosts hosts = {}; // of an absolute target, or of CONNECT

	[[nodiscard]] static RequestLine of(std::string_view line);
};

struct HeaderLine {
	std::string_view name, value; // without the white space around them
	bool is_regular;              // The line begins with a token and a colon.

	[[nodiscard]] static HeaderLine of(std::string_view line);
};

[[nodiscard]] std::optional<std::int64_t> parse_content_length(std::string_view value);
[[nodiscard]] std::optional<std::int64_t> parse_chunk_size(std::string_view line);

} // namespace neuwerk::dataplane
