// Defines which hosts and values secret injection accepts, for the policy, the API and the proxy.
#pragma once

#include "base/result.h"
#include "base/spelling.h"

#include <span>
#include <string>
#include <string_view>

namespace neuwerk::policy {

inline constexpr std::size_t injection_limit_count = 256;     // rules in one policy
inline constexpr std::size_t injection_host_limit_count = 32; // of one rule or secret

// Servers echo many other headers, so a client must not choose the header. Stored policies depend on this
// list.
inline constexpr std::string_view credential_headers[] = {"authorization", "api-key",        "x-api-key",
							  "x-auth-token",  "x-goog-api-key", "private-token"};
// These frame or route a request.
inline constexpr std::string_view framing_headers[] = {
	"host",   "content-length", "transfer-encoding", "connection",          "upgrade",         "te",
	"expect", "trailer",        "keep-alive",        "proxy-authorization", "proxy-connection"};

// The proxy logs this code and then rule=, host=, place= and name= for a placeholder that it has passed on
// to a host of its rule. `neuwerkctl run` reads those lines.
inline constexpr std::string_view unreplaced_code = "unreplaced_placeholder";

// Placeholders, and the names of headers and query parameters, have only these characters.
[[nodiscard]] inline bool is_plain_word(std::string_view word)
{
	return !word.empty() &&
	       lower(word).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == std::string::npos;
}

// Returns the normalised entry. It refuses a wildcard that covers the names of unrelated owners.
[[nodiscard]] Result<std::string> parse_secret_host(std::string_view written);
[[nodiscard]] bool covers_host(std::span<const std::string> entries, std::string_view name);

// Whether a header carries the text unchanged: it has no control character, and no blank at either end.
[[nodiscard]] bool fits_header(std::string_view value);

} // namespace neuwerk::policy
