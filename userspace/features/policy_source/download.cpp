// Sends one conditional request. It reads the CA and the credentials each time, so that they can be rotated.
#include "features/policy_source/download.h"

#include "base/printable.h"
#include "base/text.h"
#include "controller/aws/s3.h"
#include "policy/policy.h"

namespace neuwerk::policy_source {

namespace {

constexpr long download_timeout_ms = 60'000, redirect_limit_count = 5;
constexpr std::size_t etag_limit_bytes = 256;

std::string_view meaning_of(int status)
{
	if (status == 401 || status == 403)
		return ": the credentials are missing or not accepted";
	if (status == 404 || status == 410)
		return ": the document is not at this URL";
	return status / 100 == 3 ? ": use the final URL" : "";
}

} // namespace

Downloader::Downloader(SourceConfig config, const aws::Settings &settings, Files &files,
		       const aws::Client::Dependencies &deps)
    : config_(std::move(config)), files_(files), deps_(deps), aws_(settings, deps)
{
}

Result<api::OutboundResponse> Downloader::send(api::OutboundRequest request)
{
	const auto access = NW_TRY(read_access(files_, config_));
	request.ca_pem = access.ca_pem;
	if (config_.is_s3()) {
		const auto object = NW_TRY(aws::parse_s3_url(config_.url));
		return aws::get_object(aws_, object, request);
	}
	// libcurl follows an https URL only to https, and sends Authorization only to the first host and
	// port.
	const bool is_https = api::parse_url(config_.url).value_or(api::Url()).scheme == "https";
	request.redirect_limit_count = is_https ? redirect_limit_count : 0;
	if (!access.authorization.empty())
		request.headers.push_back("Authorization: " + access.authorization);
	request.headers.emplace_back("Cache-Control: no-cache");
	return deps_.fetch(request, {.bypasses_proxy = !is_https, .needs_length = true});
}

Result<Download> Downloader::get(const std::string &etag)
{
	api::OutboundRequest request{.url = config_.url,
				     .timeout_ms = download_timeout_ms,
				     .limit_bytes = policy::document_limit_bytes,
				     .is_cancelled = deps_.is_cancelled};
	if (!etag.empty())
		request.headers.push_back("If-None-Match: " + etag);
	auto response = NW_TRY(send(std::move(request)));
	if (response.status == 304 && !etag.empty())
		return Download{std::nullopt, etag};
	if (response.status != 200)
		return fail(ErrorKind::unavailable, text("the server answered with status ", response.status,
							 meaning_of(response.status)));
	const std::string &sent = response.headers["etag"];
	return Download{std::move(response.body),
			sent.size() <= etag_limit_bytes && printable_ascii(sent) == sent ? sent : "",
			api::parse_http_date_s(response.headers["last-modified"]).value_or(0)};
}

} // namespace neuwerk::policy_source
