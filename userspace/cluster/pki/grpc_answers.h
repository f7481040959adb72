// Helps the gRPC services on the cluster listener to read the peer's certificate and to convert errors. Only
// gRPC adapters include it.
#pragma once

#include "base/result.h"

#include <grpcpp/server_context.h>
#include <grpcpp/support/status.h>

#include <string>

namespace neuwerk::cluster {

// PEM of the certificate that the handshake verified; empty: none.
[[nodiscard]] std::string peer_certificate_of(const grpc::ServerContextBase &context);
[[nodiscard]] grpc::Status status_of(const Error &error);

} // namespace neuwerk::cluster
