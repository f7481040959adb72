// Declares and checks the keys of `cloud.aws`.
#include "controller/aws/settings.h"

#include "api/handling/outbound_options.h"
#include "controller/config/section.h"

namespace neuwerk::aws {

namespace {

using daemon::refuse;

constexpr std::size_t region_limit_bytes = 32;

Result<std::string> parse_region(const std::string &written)
{
	if (!is_region(written))
		return refuse("expected a region such as eu-west-1");
	return written;
}

// The messages omit the value, because it may contain a password.
Result<std::string> parse_base_url(const std::string &written)
{
	const auto url = api::parse_url(written);
	if (!url || url->host.empty() || (url->scheme != "http" && url->scheme != "https") ||
	    written.find_first_of("@?#") != std::string::npos)
		return refuse("expected an http:// or https:// URL without a user name or a query");
	return written.substr(0, written.find_last_not_of('/') + 1);
}

Result<std::string> parse_api_url(const std::string &written)
{
	auto base = parse_base_url(written);
	if (base && !api::parse_url(*base).transform(api::is_safe_to_call).value_or(false))
		return refuse("expected an https:// URL; http:// is allowed only for a loopback address");
	return base;
}

daemon::ConfigKeys config_keys(daemon::Config &config)
{
	using namespace daemon;
	auto &out = config.of<Settings>();
	const auto region = [](Location &location) {
		return setting::parsed(location.region, "region", parse_region)
			.shows(yaml_or_null(location.region));
	};
	const auto endpoint = [](Location &location) {
		return setting::parsed(location.endpoint, "URL", parse_api_url)
			.shows(yaml_or_null(location.endpoint));
	};
	// clang-format off
	return {
		{"cloud.aws.region", region(out.common), "Region of all API calls, such as `eu-west-1`.", {.otherwise = "the region of the instance", .applied_by = AppliedBy::reload}},
		{"cloud.aws.endpoint", endpoint(out.common), "Receives all API calls instead of the public endpoints.", {.otherwise = "the public endpoints of the region", .applied_by = AppliedBy::reload}},
		{"cloud.aws.s3_region", region(out.s3), "Region of the calls of S3. Set it if the bucket is in another region than the instance.", {.otherwise = "`cloud.aws.region`", .applied_by = AppliedBy::reload}},
		{"cloud.aws.s3_endpoint", endpoint(out.s3), "Receives the calls of S3, such as a VPC endpoint. The name of the bucket is then part of the path.", {.otherwise = "`cloud.aws.endpoint`", .applied_by = AppliedBy::reload}},
		{"cloud.aws.ec2_region", region(out.ec2), "Region in which discovery lists instances. A route takeover always uses the region of the instance.", {.otherwise = "`cloud.aws.region`", .applied_by = AppliedBy::reload}},
		{"cloud.aws.ec2_endpoint", endpoint(out.ec2), "Receives the calls of EC2, such as a VPC endpoint.", {.otherwise = "`cloud.aws.endpoint`", .applied_by = AppliedBy::reload}},
		{"cloud.aws.metadata_endpoint", setting::parsed(out.metadata_endpoint, "URL", parse_base_url).shows(yaml_scalar(out.metadata_endpoint)), "The instance metadata service, which supplies the credentials of the instance's role. Requests use IMDSv2 and never a proxy.", {.applied_by = AppliedBy::reload}},
	};
	// clang-format on
}

} // namespace

Location Settings::of(Service service) const
{
	const Location &own = service == Service::s3 ? s3 : ec2;
	return {own.region.empty() ? common.region : own.region,
		own.endpoint.empty() ? common.endpoint : own.endpoint};
}

bool is_region(const std::string &name)
{
	return !name.empty() && name.size() <= region_limit_bytes &&
	       name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
}

const daemon::ConfigSection config_section{config_keys};

} // namespace neuwerk::aws
