// Reads the instance metadata service with IMDSv2.
#pragma once

#include "api/handling/outbound_options.h"

namespace neuwerk::aws {

struct Credentials {
	std::string access_key_id, secret_key, session_token;
	std::int64_t expires_ms = 0; // Unix time
};

// It keeps its session token, so use one object for a few requests only.
class Metadata {
public:
	Metadata(std::string endpoint, api::Fetch fetch, std::function<bool()> is_cancelled);

	// `path` is relative to /latest/meta-data/. Fails with not_found or unavailable.
	[[nodiscard]] Result<std::string> read(std::string_view path);
	[[nodiscard]] Result<Credentials> role_credentials();

private:
	[[nodiscard]] Result<std::string> send(const std::string &path, const std::string &header,
					       bool is_put) const;

	std::string endpoint_;
	api::Fetch fetch_;
	std::function<bool()> is_cancelled_;
	std::string token_;
};

} // namespace neuwerk::aws
