// What the other end of a stream has shown. Inside this room only.
#pragma once

#include "crypto/pki.h"

#include <grpcpp/security/auth_context.h>

#include <string>

namespace neuwerk::distribution {

[[nodiscard]] Result<crypto::CertificateFacts> certificate_of(const grpc::AuthContext *context);
[[nodiscard]] std::string node_id_of(const crypto::CertificateFacts &certificate);

} // namespace neuwerk::distribution
