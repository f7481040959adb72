// Downloads the pages of a feed.
#pragma once

#include "api/handling/handling.h"
#include "features/feeds/definition.h"

namespace neuwerk::feeds {

struct DownloadOptions {
	std::string proxy = {}, ca_pem = {};
	std::int64_t timeout_s = 120; // for all pages
	std::function<bool()> is_cancelled = {};
	std::function<Result<api::OutboundResponse>(const api::OutboundRequest &)> fetch = api::fetch;
};

// The HTTP cache validators of a version, for conditional requests.
struct Validators {
	std::string etag = {}, last_modified = {};
};

struct Download {
	Result<std::vector<std::string>> pages; // none: not modified. An error does not repeat the URL.
	Validators validators = {};
	std::int64_t retry_after_s = 0;
};

[[nodiscard]] Download download(const Definition &feed, const Validators &known,
				const DownloadOptions &options);

} // namespace neuwerk::feeds
