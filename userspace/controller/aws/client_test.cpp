// Tests credentials, endpoints and errors against a function that answers instead of the network.
#include "controller/aws/s3.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "controller/aws/ec2.h"
#include "controller/config/section.h"

#include <doctest/doctest.h>

namespace neuwerk::aws {

namespace {

using namespace std::chrono_literals;

struct FakeCloud {
	ManualClock clock;
	std::int64_t now_ms = 1'800'000'000'000, expires_ms = now_ms + 3'600'000;
	std::string region = "eu-west-1", token = "first";
	bool has_role = true, is_metadata_up = true;
	int renewal_count = 0;
	api::OutboundResponse answer{200, "object"};
	std::vector<std::pair<api::OutboundRequest, api::OutboundOptions>> calls;
	Settings settings{{.endpoint = "https://api.test"}, "http://metadata.test"};
	Client client{settings,
		      {clock, [this] { return now_ms; }, {}, std::bind_front(&FakeCloud::fetch, this)}};

	Result<api::OutboundResponse> fetch(const api::OutboundRequest &request,
					    const api::OutboundOptions &options)
	{
		if (!request.url.starts_with("http://metadata.test/")) {
			calls.emplace_back(request, options);
			return answer;
		}
		CHECK(options.bypasses_proxy);
		if (!is_metadata_up)
			return fail(ErrorKind::unavailable, "timeout");
		if (options.is_put)
			return api::OutboundResponse{200, "session"};
		CHECK(request.headers == std::vector<std::string>{"X-aws-ec2-metadata-token: session"});
		if (request.url.ends_with("/region"))
			return api::OutboundResponse{200, region};
		if (request.url.ends_with('/'))
			return api::OutboundResponse{has_role ? 200 : 404, "node\n"};
		renewal_count++;
		return api::OutboundResponse{
			200, text(R"({"AccessKeyId": "id", "SecretAccessKey": "key", "Token": ")", token,
				  R"(", "Expiration": ")", format_time(expires_ms), "\"}")};
	}
	// Returns the URLs and the signed regions of one call of S3 and one of EC2.
	std::string targets(const S3Object &object = {"bucket", "key"})
	{
		(void)get_object(client, object, {});
		(void)call_ec2(client, {"DescribeInstances"});
		return text(calls.at(0).first.url, ' ', calls.at(0).second.signing->region, ' ',
			    calls.at(1).first.url, ' ', calls.at(1).second.signing->region);
	}
	// Returns the error, or the session token of the request.
	std::string get()
	{
		const auto response = get_object(client, {"bucket", "a b/c+d:e"}, {});
		return response ? calls.back().first.headers.back().substr(sizeof("x-amz-security-token:"))
				: response.error().what;
	}
};

Result<Settings> parse_settings(const std::string &keys)
{
	static constexpr std::array sections{&config_section};
	return daemon::parse_config("version: 1\nbootstrap: {data_interface: eth0}\ncloud: {aws: {" + keys +
					    "}}",
				    {}, sections)
		.transform([](const daemon::Config &config) { return config.of<Settings>(); });
}

} // namespace

TEST_CASE("a request is signed for the region of the instance, with an encoded key")
{
	FakeCloud cloud;
	CHECK(cloud.get() == "first");
	CHECK(cloud.calls[0].first.url == "https://api.test/bucket/a%20b/c%2Bd%3Ae");
	CHECK(cloud.calls[0].second.signing->region == "eu-west-1");
}

TEST_CASE("S3 and EC2 each take their own region and endpoint, or else the common ones")
{
	const auto targets = [](const std::string &keys) {
		return FakeCloud{
			.settings =
				parse_settings(keys + ", metadata_endpoint: 'http://metadata.test'").value()}
			.targets();
	};
	CHECK(targets("s3_region: us-east-2") == "https://bucket.s3.us-east-2.amazonaws.com/key us-east-2 "
						 "https://ec2.eu-west-1.amazonaws.com/ eu-west-1");
	CHECK(targets("region: us-east-2, ec2_region: us-west-1, s3_endpoint: 'https://s3.test'") ==
	      "https://s3.test/bucket/key us-east-2 https://ec2.us-west-1.amazonaws.com/ us-west-1");
	CHECK(targets("endpoint: 'https://api.test', ec2_endpoint: 'https://ec2.test'") ==
	      "https://api.test/bucket/key eu-west-1 https://ec2.test/ eu-west-1");
}

// The domains are those of partitions.json in botocore.
TEST_CASE("the public endpoints are in the partition of the region")
{
	for (const auto &[region, domain] : {std::pair("us-gov-west-1", "amazonaws.com"),
					     {"cn-north-1", "amazonaws.com.cn"},
					     {"eusc-de-east-1", "amazonaws.eu"},
					     {"us-iso-east-1", "c2s.ic.gov"},
					     {"us-isob-east-1", "sc2s.sgov.gov"},
					     {"us-isof-south-1", "csp.hci.ic.gov"},
					     {"eu-isoe-west-1", "cloud.adc-e.uk"}}) {
		FakeCloud cloud{.region = region, .settings = {.metadata_endpoint = "http://metadata.test"}};
		const std::string rest = text(region, '.', domain, '/');
		CHECK(cloud.targets({"a.b", "key"}) ==
		      text("https://s3.", rest, "a.b/key ", region, " https://ec2.", rest, ' ', region));
	}
}

TEST_CASE("a pinned version is an encoded query, and its errors name the version")
{
	FakeCloud cloud;
	const S3Object object = parse_s3_url("s3://bucket/a?b?versionId=3/L4+x.y").value();
	CHECK(cloud.targets(object).starts_with("https://api.test/bucket/a%3Fb?versionId=3%2FL4%2Bx.y "));
	cloud.answer = {403, "<Error><Code>AccessDenied</Code></Error>"};
	CHECK(get_object(cloud.client, object, {}).error().what.ends_with("s3:GetObjectVersion for it"));
}

TEST_CASE("credentials are renewed before they expire, also if the wall clock does not advance")
{
	FakeCloud cloud;
	CHECK(cloud.get() == "first");
	cloud.token = "second";
	CHECK(cloud.get() == "first");
	SUBCASE("by their expiry")
	{
		cloud.now_ms = cloud.expires_ms - 299'000;
	}
	SUBCASE("by their age")
	{
		cloud.clock.advance(4min);
	}
	cloud.is_metadata_up = false;
	CHECK(cloud.get() == "first");
	cloud.is_metadata_up = true;
	CHECK(cloud.get() == "second");
}

TEST_CASE("rejected credentials are renewed once, and the error repeats only its code")
{
	FakeCloud cloud;
	cloud.answer = {400, "<Error><Code>ExpiredToken</Code><Token-0>first</Token-0></Error>"};
	CHECK(cloud.get() == "S3 answered with status 400 (ExpiredToken)");
	CHECK(cloud.renewal_count == 2);
	CHECK(cloud.calls.size() == 2);
}

TEST_CASE("unusable metadata is reported, and nothing is sent")
{
	FakeCloud cloud;
	cloud.region = "evil.test/";
	CHECK(cloud.get().ends_with("set cloud.aws.region"));
	cloud.region = "eu-west-1";
	cloud.has_role = false;
	CHECK(cloud.get() == "instance metadata: the instance has no IAM role");
	cloud.has_role = true;
	cloud.token = "a\\r\\nX-Other: 1";
	CHECK(cloud.get().ends_with("check its trust policy"));
	CHECK(cloud.calls.empty());
}

TEST_CASE("the settings have the addresses of AWS as defaults, and refuse unsafe ones")
{
	CHECK(parse_settings("region: eu-west-1") == Settings{{"eu-west-1", ""}, "http://169.254.169.254"});
	CHECK(parse_settings("endpoint: 'https://api.test/'")->common.endpoint == "https://api.test");
	for (const char *keys : {"region: EU West", "endpoint: 'http://api.test'", "endpoint: api.test",
				 "metadata_endpoint: 'http://a:b@metadata.test'"})
		CHECK_FALSE_MESSAGE(parse_settings(keys), keys);
}

TEST_CASE("an S3 URL needs a valid bucket and a key")
{
	CHECK(parse_s3_url("s3://my.bucket/a/b?c")->key == "a/b?c");
	for (const char *url :
	     {"s3://", "s3://bucket", "s3://bucket/", "s3://bucket/folder/", "s3:///key", "s3://Bucket/key",
	      "s3://a:b@bucket/key", "s3://bucket/key?versionId=", "s3://bucket/?versionId=1"})
		CHECK_FALSE_MESSAGE(parse_s3_url(url), url);
}

} // namespace neuwerk::aws
