// Reads gRPC peer certificates, and converts errors to gRPC statuses.
#include "cluster/pki/grpc_answers.h"

#include "base/error_codes.h"

#include <grpc/grpc_security_constants.h>

namespace neuwerk::cluster {

std::string peer_certificate_of(const grpc::ServerContextBase &context)
{
	const auto found = context.auth_context()->FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME);
	return found.empty() ? "" : std::string(found.front().data(), found.front().size());
}

grpc::Status status_of(const Error &error)
{
	return {static_cast<grpc::StatusCode>(codes_of(error.kind).grpc_code), error.what};
}

} // namespace neuwerk::cluster
