// Inspects the peer certificate of a stream. This header is private to the module.
#pragma once

#include "base/crypto/pki.h"

#include "neuwerk/v1/distribution.pb.h"

#include <grpcpp/security/auth_context.h>

#include <string>

namespace neuwerk::distribution {

[[nodiscard]] Result<crypto::CertificateFacts> certificate_of(const grpc::AuthContext *context);
[[nodiscard]] std::string node_id_of(const crypto::CertificateFacts &certificate);
[[nodiscard]] v1::CertificateValidity validity_of(const crypto::CertificateFacts &certificate);
[[nodiscard]] bool is_of_data_plane(const crypto::CertificateFacts &certificate); // or of a relay

} // namespace neuwerk::distribution
