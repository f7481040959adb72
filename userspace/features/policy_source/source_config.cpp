// Declares and checks the keys. No message repeats a URL or the content of a file.
#include "features/policy_source/source_config.h"

#include "base/crypto/crypto.h"
#include "base/printable.h"
#include "base/saved_text.h"
#include "base/spelling.h"
#include "base/text.h"
#include "controller/aws/s3.h"
#include "controller/config/section.h"

namespace neuwerk::policy_source {

namespace {

using daemon::refuse;

constexpr std::uint32_t poll_limit_s = 86400;
constexpr std::size_t secret_limit_bytes = 16 << 10;

Result<std::string> parse_source_url(const std::string &written)
{
	if (written.starts_with("s3://"))
		return aws::parse_s3_url(written).transform([&](const aws::S3Object &) { return written; });
	const auto url = api::parse_url(written);
	if (!url || url->host.empty() || !api::is_safe_to_call(*url))
		return refuse("expected https://HOST/PATH or s3://BUCKET/KEY; http:// is allowed only for a "
			      "loopback address");
	if (written.find('@') < written.find_first_of("/?#", written.find("//") + 2))
		return refuse("move the user name and the password to policy.url_credentials_file");
	return written;
}

void check_together(daemon::ConfigReader &section, const daemon::Config &config)
{
	const auto &source = config.of<SourceConfig>();
	if (!source.url.empty() && !config.policy.file.empty())
		section.refuse("url", "set only one of policy.url and policy.file");
	else if (!source.token_file.empty() && !source.credentials_file.empty())
		section.refuse("url_token_file",
			       "set only one of policy.url_token_file and policy.url_credentials_file");
	else if (source.is_s3() && !(source.token_file + source.credentials_file).empty())
		section.refuse(source.token_file.empty() ? "url_credentials_file" : "url_token_file",
			       "an s3:// URL is read with the role of the instance; remove this key");
}

// Returns the only line of the file.
Result<std::string> read_secret(Files &files, std::string_view key, const std::string &path)
{
	const auto content = files.read(path);
	if (!content)
		return refuse(text(key, ": ", content.error().what));
	std::string converted;
	std::string line(trimmed(utf8_of(*content, converted).value_or("")));
	if (line.empty() || line.size() > secret_limit_bytes || printable(line) != line)
		return refuse(text(key, ": ", path, " must contain one line of text"));
	return line;
}

Result<std::string> read_authorization(Files &files, const SourceConfig &config)
{
	if (!config.token_file.empty())
		return read_secret(files, "policy.url_token_file", config.token_file)
			.transform([](const std::string &token) {
				return token.starts_with("Bearer ") ? token : "Bearer " + token;
			});
	if (config.credentials_file.empty())
		return std::string();
	auto pair = read_secret(files, "policy.url_credentials_file", config.credentials_file);
	if (pair && !pair->contains(':'))
		return refuse(text("policy.url_credentials_file: ", config.credentials_file,
				   " must contain USER:PASSWORD"));
	return pair.transform([](const std::string &line) { return "Basic " + crypto::to_base64(line); });
}

Result<std::string> read_ca(Files &files, const std::string &path)
{
	if (path.empty())
		return std::string();
	const auto content = files.read(path);
	if (!content)
		return refuse("policy.url_ca_file: " + content.error().what);
	std::string converted;
	std::string pem(utf8_of(*content, converted).value_or(""));
	if (!pem.contains("-----BEGIN CERTIFICATE-----"))
		return refuse(text("policy.url_ca_file: ", path, " contains no PEM certificate"));
	return pem;
}

} // namespace

bool SourceConfig::is_s3() const
{
	return url.starts_with("s3://");
}

std::string SourceConfig::shown_url() const
{
	return printable(is_s3() ? url : url.substr(0, url.find_first_of("?#")));
}

Result<Access> read_access(Files &files, const SourceConfig &config)
{
	const auto ca_pem = NW_TRY(read_ca(files, config.ca_file));
	return read_authorization(files, config).transform([&](const std::string &authorization) {
		return Access{ca_pem, authorization};
	});
}

daemon::ConfigKeys config_keys(daemon::Config &config)
{
	using namespace daemon;
	auto &out = config.of<SourceConfig>();
	const auto check = [&config](ConfigReader &section) { check_together(section, config); };
	// clang-format off
	return {
		{"policy.url", setting::parsed(out.url, "`https://` or `s3://` URL", parse_source_url).shows(yaml_or_null(out.shown_url())), "The node [follows the policy at this address](../policy/source.md). It excludes `policy.file`. `config explain` omits the query of the URL.", {.otherwise = "none", .after = "policy.file", .applied_by = AppliedBy::reload}},
		{"policy.poll_secs", setting::number(out.poll_s, 1, poll_limit_s), "Seconds between two requests for `policy.url`.", {.after = "policy.url", .applied_by = AppliedBy::reload}},
		{"policy.url_ca_file", setting::path(out.ca_file), "PEM file with the CA certificates that `policy.url` is verified with, instead of the system's.", {.otherwise = "the CAs of the system", .after = "policy.poll_secs", .applied_by = AppliedBy::reload}},
		{"policy.url_token_file", setting::path(out.token_file), "File with a bearer token for `policy.url`.", {.otherwise = "none", .after = "policy.url_ca_file", .applied_by = AppliedBy::reload}},
		{"policy.url_credentials_file", setting::path(out.credentials_file).then(check), "File with `USER:PASSWORD` for HTTP basic authentication at `policy.url`.", {.otherwise = "none", .after = "policy.url_token_file", .applied_by = AppliedBy::reload}},
	};
	// clang-format on
}

} // namespace neuwerk::policy_source
