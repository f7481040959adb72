// Adds to outbound.h what the clients of cloud APIs and configuration sources need.
#pragma once

#include "api/handling/outbound.h"

#include <optional>

namespace neuwerk::api {

// The inputs of AWS Signature Version 4.
struct AwsSigning {
	std::string region, service, access_key_id, secret_key;
};

struct OutboundOptions {
	bool is_put = false;         // with OutboundRequest::form as the body
	bool bypasses_proxy = false; // also that of the environment
	// Refuses a body that only the end of the connection delimits, because a truncated one looks the
	// same.
	bool needs_length = false;
	std::optional<AwsSigning> signing = {};
};

[[nodiscard]] Result<OutboundResponse> fetch_with(const OutboundRequest &request,
						  const OutboundOptions &options);
using Fetch = std::function<Result<OutboundResponse>(const OutboundRequest &, const OutboundOptions &)>;

// Returns the Unix time of a header such as Last-Modified, or nullopt if it is no date.
[[nodiscard]] std::optional<std::int64_t> parse_http_date_s(const std::string &written);

} // namespace neuwerk::api
