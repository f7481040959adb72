// Lists the error causes that a caller must tell apart within one ErrorKind.
#pragma once

#include "base/result.h"

#include <string_view>
#include <utility>

namespace neuwerk {

enum class ErrorCause : unsigned char {
	unspecified = 0,

	// Authentication
	missing_token,
	invalid_scheme,
	unusable_keyset,
	unknown_signing_key,

	// API requests
	no_leader,
	body_too_large,
	invalid_from_policy, // of a comparison; the message starts with "from: "
	invalid_to_policy,   // of a comparison; the message starts with "to: "

	// The policy compiler
	too_many_nodes,
	too_many_decisions,

	// Configuration
	invalid_flag, // The command line is wrong, not the file.

	// Connections
	socket_forbidden,
	daemon_not_answering,
	connect_failed,
	untrusted_certificate, // the peer's
	closed_by_peer,        // while connecting, which is how TLS 1.3 rejects a client certificate
};

// An API error response names these causes in a header. The names are part of the API.
inline constexpr std::string_view error_code_header = "x-neuwerk-error";
inline constexpr std::pair<ErrorCause, std::string_view> api_error_codes[] = {
	{ErrorCause::unknown_signing_key, "unknown_signing_key"},
	{ErrorCause::no_leader, "no_leader"},
	{ErrorCause::body_too_large, "body_too_large"},
	{ErrorCause::invalid_from_policy, "invalid_from_policy"},
	{ErrorCause::invalid_to_policy, "invalid_to_policy"},
};

} // namespace neuwerk
