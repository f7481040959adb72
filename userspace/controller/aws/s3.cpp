// Builds the URL of an object, and explains the errors of S3.
#include "controller/aws/s3.h"

#include "base/percent_encoding.h"
#include "base/crypto/crypto.h"
#include "base/text.h"

namespace neuwerk::aws {

namespace {

constexpr std::size_t bucket_min_bytes = 3, bucket_limit_bytes = 63, key_limit_bytes = 1024;
constexpr std::size_t version_limit_bytes = 1024;
constexpr std::string_view version_mark = "?versionId=";

// The signature covers the path as it is sent, and S3 expects all but unreserved characters to be encoded.
std::string path_of(std::string_view key)
{
	std::string path;
	for (const char each : key)
		path += each == '/' ? "/" : percent_encoded({&each, 1});
	return path;
}

std::string_view advice_for(std::string_view code, const S3Object &object)
{
	if (!object.version.empty() && code == "AccessDenied")
		return ": the version is missing, or the role of the instance lacks s3:GetObjectVersion for "
		       "it";
	if (!object.version.empty() && (code == "NoSuchVersion" || code == "InvalidArgument"))
		return ": the object has no version with this id";
	if (code == "AccessDenied")
		return ": the object is missing, or the role of the instance lacks s3:GetObject for it";
	if (code == "PermanentRedirect" || code == "AuthorizationHeaderMalformed" ||
	    code == "IllegalLocationConstraintException")
		return ": set cloud.aws.s3_region to the region of the bucket";
	return code == "RequestTimeTooSkewed" ? ": the clock of this node is wrong" : "";
}

} // namespace

Result<S3Object> parse_s3_url(std::string_view url)
{
	constexpr std::string_view scheme = "s3://";
	std::string_view version;
	if (const std::size_t mark = url.rfind(version_mark); mark != std::string_view::npos) {
		version = url.substr(mark + version_mark.size());
		url = url.substr(0, mark);
		if (version.empty() || version.size() > version_limit_bytes)
			return fail(ErrorKind::invalid_argument,
				    text("versionId needs a value of up to ", version_limit_bytes, " bytes"));
	}
	const std::size_t slash = url.find('/', scheme.size());
	if (!url.starts_with(scheme) || slash == std::string_view::npos || url.ends_with('/'))
		return fail(ErrorKind::invalid_argument, "expected s3://BUCKET/KEY");
	S3Object object{std::string(url.substr(scheme.size(), slash - scheme.size())),
			std::string(url.substr(slash + 1)), std::string(version)};
	if (object.bucket.size() < bucket_min_bytes || object.bucket.size() > bucket_limit_bytes ||
	    object.bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-") != std::string::npos)
		return fail(ErrorKind::invalid_argument,
			    "the name of a bucket has 3 to 63 lower-case letters, digits, dots and hyphens");
	if (object.key.size() > key_limit_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("the key is longer than ", key_limit_bytes, " bytes"));
	return object;
}

Result<api::OutboundResponse> get_object(Client &client, const S3Object &object, api::OutboundRequest request)
{
	// The wildcard certificate of S3 does not match a bucket whose name has a dot.
	const bool is_in_path =
		!client.settings().of(Service::s3).endpoint.empty() || object.bucket.contains('.');
	const auto endpoint = NW_TRY(client.endpoint_of(Service::s3, is_in_path ? "" : object.bucket + '.'));
	request.url = text(endpoint, is_in_path ? '/' + object.bucket : "", '/', path_of(object.key));
	if (!object.version.empty())
		request.url += text(version_mark, percent_encoded(object.version));
	// S3 requires this header, and libcurl 7.88 does not add it.
	request.headers.push_back("x-amz-content-sha256: " + crypto::to_hex(crypto::sha256("")));
	auto response = client.send(Service::s3, request);
	if (!response || response->status == 200 || response->status == 304)
		return response;
	const std::string code = error_code_of(*response);
	return fail(ErrorKind::unavailable,
		    text("S3 answered with status ", response->status, code.empty() ? "" : " (" + code + ')',
			 advice_for(code, object)));
}

} // namespace neuwerk::aws
