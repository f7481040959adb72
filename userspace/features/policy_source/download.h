// Downloads the document at policy.url, from a web server or from S3.
#pragma once

#include "controller/aws/client.h"
#include "features/policy_source/source_config.h"

namespace neuwerk::policy_source {

struct Download {
	std::optional<std::string> document; // nullopt: it still has the ETag of the request
	std::string etag = {};
	std::int64_t modified_s = 0; // Last-Modified as Unix time; 0: unknown
};

// For one thread.
class Downloader {
public:
	Downloader(SourceConfig config, const aws::Settings &settings, Files &files,
		   const aws::Client::Dependencies &deps);

	// With an empty `etag` the request is unconditional.
	[[nodiscard]] Result<Download> get(const std::string &etag);

private:
	[[nodiscard]] Result<api::OutboundResponse> send(api::OutboundRequest request);

	SourceConfig config_;
	Files &files_;
	aws::Client::Dependencies deps_;
	aws::Client aws_;
};

} // namespace neuwerk::policy_source
