// Signs a request with AWS Signature Version 4. libcurl's own signing is not used, because version 8.14 signs
// a "+" in a query as a space, and the ids of S3 versions can contain one.
#pragma once

#include "api/handling/outbound_options.h"

namespace neuwerk::api {

// Returns the request's headers with Host, the time and the signature. The URL must be in canonical form:
// only unreserved characters are not percent-encoded, and the parameters are sorted.
[[nodiscard]] std::vector<std::string> signed_headers(const OutboundRequest &request,
						      const AwsSigning &signing, std::int64_t now_s);

} // namespace neuwerk::api
