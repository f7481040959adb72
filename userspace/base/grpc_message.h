// Parses gRPC's message for a failed connection, because gRPC reports all of them with one status code.
#pragma once

#include "base/error_cause.h"

#include <string_view>

namespace neuwerk {

struct GrpcFailure {
	std::string_view address_and_reason, reason;
	ErrorCause cause = {}; // untrusted_certificate, closed_by_peer or unspecified
};

// The form is "failed to connect to all addresses; last error: CODE: ADDRESS: REASON". Any other message is
// returned whole. The result points into `message`.
[[nodiscard]] constexpr GrpcFailure parse_grpc_failure(std::string_view message)
{
	const std::size_t start = message.find("last error: ");
	if (start == message.npos)
		return {message, message};
	const auto skip_part = [](std::string_view rest) {
		const std::size_t end = rest.find(": ");
		return end == rest.npos ? rest : rest.substr(end + 2);
	};
	const std::string_view rest = skip_part(skip_part(message.substr(start)));
	GrpcFailure failure{rest, skip_part(rest)};
	if (rest.contains("andshake")) // gRPC writes the first letter in either case.
		failure.cause = ErrorCause::untrusted_certificate;
	else if (rest.contains("Socket closed"))
		failure.cause = ErrorCause::closed_by_peer;
	return failure;
}

} // namespace neuwerk
