// Caches the region and the credentials, and adds them to each request.
#include "controller/aws/client.h"

#include "base/text.h"

#include <algorithm>
#include <cctype>

namespace neuwerk::aws {

namespace {

constexpr std::size_t code_limit_bytes = 64;
constexpr std::string_view rejected_credentials[] = {"ExpiredToken",   "InvalidToken",
						     "AuthFailure",    "InvalidAccessKeyId",
						     "RequestExpired", "TokenRefreshRequired"};

// The start of a region's name tells its partition. GovCloud has the domain of the commercial regions.
std::string_view domain_of(std::string_view region)
{
	constexpr std::pair<std::string_view, std::string_view> partitions[] = {
		{"cn-", "amazonaws.com.cn"},    {"eusc-", "amazonaws.eu"},
		{"us-iso-", "c2s.ic.gov"},      {"us-isob-", "sc2s.sgov.gov"},
		{"us-isof-", "csp.hci.ic.gov"}, {"eu-isoe-", "cloud.adc-e.uk"}};
	for (const auto &[start, domain] : partitions)
		if (region.starts_with(start))
			return domain;
	return "amazonaws.com";
}

std::string name_of(Service service)
{
	return service == Service::s3 ? "s3" : "ec2";
}

} // namespace

Client::Client(Settings settings, Dependencies deps) : settings_(std::move(settings)), deps_(std::move(deps))
{
}

Metadata Client::metadata() const
{
	return {settings_.metadata_endpoint, deps_.fetch, deps_.is_cancelled};
}

Result<std::string> Client::region_of(Service service)
{
	if (std::string configured = settings_.of(service).region; !configured.empty())
		return configured;
	const std::scoped_lock lock(mutex_);
	if (!own_region_.empty())
		return own_region_;
	auto found = NW_TRY(metadata().read("placement/region"));
	if (!is_region(found))
		return fail(ErrorKind::unavailable,
			    "instance metadata: the region is malformed; set cloud.aws.region");
	return own_region_ = found;
}

Result<std::string> Client::endpoint_of(Service service, std::string_view prefix)
{
	if (std::string configured = settings_.of(service).endpoint; !configured.empty())
		return configured;
	return region_of(service).transform([&](const std::string &region) {
		return text("https://", prefix, name_of(service), '.', region, '.', domain_of(region));
	});
}

// While the metadata service fails, the old credentials are used until AWS rejects them.
Result<Credentials> Client::credentials(bool were_rejected)
{
	const std::scoped_lock lock(mutex_);
	if (were_rejected)
		credentials_.reset();
	if (credentials_ && deps_.clock.now() - renewed_ < renewal_period &&
	    std::chrono::milliseconds(credentials_->expires_ms - deps_.now_ms()) > renewal_margin)
		return *credentials_;
	auto fresh = metadata().role_credentials();
	if (!fresh)
		return credentials_ ? *credentials_ : fresh;
	credentials_ = *fresh;
	renewed_ = deps_.clock.now();
	return fresh;
}

Result<api::OutboundResponse> Client::send_once(Service service, api::OutboundRequest request, bool is_retry)
{
	const auto place = NW_TRY(region_of(service));
	const auto role = NW_TRY(credentials(is_retry));
	request.headers.push_back("x-amz-security-token: " + role.session_token);
	request.redirect_limit_count = 0; // libcurl would send that header to the next host too.
	request.is_cancelled = deps_.is_cancelled;
	return deps_.fetch(request, {.needs_length = true,
				     .signing = api::AwsSigning{place, name_of(service), role.access_key_id,
								role.secret_key}});
}

Result<api::OutboundResponse> Client::send(Service service, const api::OutboundRequest &request)
{
	auto response = send_once(service, request, false);
	if (response && rejects_credentials(error_code_of(*response)))
		return send_once(service, request, true);
	return response;
}

bool rejects_credentials(std::string_view code)
{
	return std::ranges::count(rejected_credentials, code) != 0;
}

std::string error_code_of(const api::OutboundResponse &response)
{
	constexpr std::string_view tag = "<Code>";
	const std::size_t start = response.status == 200 ? std::string::npos : response.body.find(tag);
	if (start == std::string::npos)
		return {};
	std::string code = response.body.substr(start + tag.size(), code_limit_bytes);
	code.erase(std::ranges::find_if(code, [](unsigned char c) { return !std::isalnum(c) && c != '.'; }),
		   code.end());
	return code;
}

} // namespace neuwerk::aws
