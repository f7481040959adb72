// Downloads objects from S3.
#pragma once

#include "controller/aws/client.h"

namespace neuwerk::aws {

struct S3Object {
	std::string bucket, key;
	std::string version = {}; // empty: the current one
};

// Parses s3://BUCKET/KEY[?versionId=VERSION]. The key and the version are literal, as for the AWS CLI. Fails
// with invalid_argument.
[[nodiscard]] Result<S3Object> parse_s3_url(std::string_view url);

// Sets the URL of `request` and sends it. Fails for every status but 200 and 304.
[[nodiscard]] Result<api::OutboundResponse> get_object(Client &client, const S3Object &object,
						       api::OutboundRequest request);

} // namespace neuwerk::aws
