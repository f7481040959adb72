// Reads the responses that Beast refuses, but that clients and Squid accept.
#pragma once

#include "proxy/protocols/message.h"

namespace neuwerk::proxy {

// `lines` follow the status line, and end with CRLF. It drops the lines without a valid name, and the framing
// fields that are redundant (RFC 9112 §5.1, §6.3).
[[nodiscard]] Fields read_untidy_fields(std::string_view lines);

// If blanks follow the chunk size at the start of `input`, returns the chunk header with leading zeros in
// their place. The last chunk comes with all that follows. Otherwise returns the empty string.
[[nodiscard]] std::string repaired_chunk_header(std::string_view input);

} // namespace neuwerk::proxy
