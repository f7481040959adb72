// Tests the parser for gRPC's connection errors.
#include "base/grpc_message.h"

#include <doctest/doctest.h>

using namespace neuwerk;

TEST_CASE("only gRPC's own connection errors are shortened and get a cause")
{
	const auto failure =
		parse_grpc_failure("failed; last error: UNKNOWN: ipv4:10.0.0.1:9: Ssl handshake failed");
	CHECK(failure.address_and_reason == "ipv4:10.0.0.1:9: Ssl handshake failed");
	CHECK(failure.reason == "Ssl handshake failed");
	CHECK(failure.cause == ErrorCause::untrusted_certificate);
	CHECK(parse_grpc_failure("last error: UNAVAILABLE: Socket closed").cause ==
	      ErrorCause::closed_by_peer);
	CHECK(parse_grpc_failure("peer: no: Socket closed").reason == "peer: no: Socket closed");
	CHECK(parse_grpc_failure("Socket closed").cause == ErrorCause::unspecified);
}
