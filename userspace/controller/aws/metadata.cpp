// Gets a session token, and checks each value that will become part of a request.
#include "controller/aws/metadata.h"

#include "base/json_fields.h"
#include "base/printable.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"

namespace neuwerk::aws {

namespace {

constexpr long metadata_timeout_ms = 5000;
constexpr std::size_t metadata_limit_bytes = 64 << 10;
constexpr int token_lifetime_s = 60;

bool fits_in_header(const std::string &value)
{
	return !value.empty() && printable_ascii(value) == value && !value.contains(' ');
}

std::unexpected<Error> metadata_error(const std::string &what, ErrorKind kind = ErrorKind::unavailable)
{
	return fail(kind, "instance metadata: " + what);
}

} // namespace

Metadata::Metadata(std::string endpoint, api::Fetch fetch, std::function<bool()> is_cancelled)
    : endpoint_(std::move(endpoint)), fetch_(std::move(fetch)), is_cancelled_(std::move(is_cancelled))
{
}

Result<std::string> Metadata::send(const std::string &path, const std::string &header, bool is_put) const
{
	const auto response = fetch_({.url = endpoint_ + path,
				      .timeout_ms = metadata_timeout_ms,
				      .headers = {header},
				      .limit_bytes = metadata_limit_bytes,
				      .is_cancelled = is_cancelled_},
				     {.is_put = is_put, .bypasses_proxy = true});
	if (!response)
		return metadata_error(response.error().what);
	if (response->status != 200)
		return metadata_error(text("status ", response->status, " for ", path),
				      response->status == 404 && !is_put ? ErrorKind::not_found
									 : ErrorKind::unavailable);
	return std::string(trimmed(std::string_view(response->body)));
}

Result<std::string> Metadata::read(std::string_view path)
{
	if (token_.empty()) {
		auto token =
			NW_TRY(send("/latest/api/token",
				    text("X-aws-ec2-metadata-token-ttl-seconds: ", token_lifetime_s), true));
		if (!fits_in_header(token))
			return metadata_error("the session token is malformed");
		token_ = std::move(token);
	}
	return send(text("/latest/meta-data/", path), "X-aws-ec2-metadata-token: " + token_, false);
}

Result<Credentials> Metadata::role_credentials()
{
	constexpr std::string_view roles = "iam/security-credentials/";
	const auto role = read(roles);
	if (role ? role->empty() : role.error().kind == ErrorKind::not_found)
		return metadata_error("the instance has no IAM role");
	if (!role)
		return std::unexpected(role.error());
	if (!fits_in_header(*role))
		return metadata_error("the name of the role is malformed");
	const auto document = read(text(roles, *role));
	if (!document)
		return metadata_error(
			text("the role ", *role, " has no credentials: ", document.error().what));
	const auto fields = json_fields::object_of(*document).value_or(boost::json::object());
	const auto field = [&](std::string_view name) {
		return json_fields::text_member(fields, name).value_or("");
	};
	Credentials found{field("AccessKeyId"), field("SecretAccessKey"), field("Token"),
			  parse_time_ms(field("Expiration")).value_or(0)};
	if (!fits_in_header(found.access_key_id) || !fits_in_header(found.secret_key) ||
	    !fits_in_header(found.session_token) || found.expires_ms == 0)
		return metadata_error(
			text("the role ", *role, " has no valid credentials: check its trust policy"));
	return found;
}

} // namespace neuwerk::aws
