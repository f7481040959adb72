// Gives a listener TLS credentials that follow their files. This header is private to the module.
#pragma once

#include "cluster/distribution/stream/stream.h"

#include <grpcpp/security/server_credentials.h>

#include <memory>

namespace neuwerk::distribution {

// Requires a client certificate. While the files are incomplete or do not match, the last valid identity
// stays in use. The credentials must outlive their server.
[[nodiscard]] Result<std::shared_ptr<grpc::ServerCredentials>> watched_credentials(const TlsPaths &paths);

} // namespace neuwerk::distribution
