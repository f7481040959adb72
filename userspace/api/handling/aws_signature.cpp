// Builds the canonical request, and derives the key of its day, region and service.
#include "api/handling/aws_signature.h"

#include "base/crypto/crypto.h"
#include "base/text.h"
#include "base/timestamps.h"

#include <map>

namespace neuwerk::api {

std::vector<std::string> signed_headers(const OutboundRequest &request, const AwsSigning &signing,
					std::int64_t now_s)
{
	const auto digest = [](std::string_view bytes) { return crypto::to_hex(crypto::sha256(bytes)); };
	const std::string_view url = std::string_view(request.url).substr(request.url.find("//") + 2);
	const std::size_t query_at = std::min(url.find('?'), url.size()),
			  path_at = std::min(url.find('/'), query_at);
	const std::string time = format_basic_time(now_s), day = time.substr(0, time.find('T'));
	std::vector<std::string> headers = request.headers;
	headers.push_back(text("host: ", url.substr(0, path_at)));
	headers.push_back("x-amz-date: " + time);

	std::map<std::string, std::string> covered;
	for (const std::string &header : headers)
		if (const std::size_t colon = header.find(": ");
		    header.starts_with("host:") || header.starts_with("x-amz-"))
			covered[header.substr(0, colon)] = header.substr(colon + 2);
	std::string lines, names;
	for (const auto &[name, value] : covered) {
		lines += text(name, ':', value, '\n');
		names += text(names.empty() ? "" : ";", name);
	}
	const std::string canonical =
		text(request.form.empty() ? "GET" : "POST", '\n',
		     path_at == query_at ? "/" : url.substr(path_at, query_at - path_at), '\n',
		     url.substr(std::min(query_at + 1, url.size())), '\n', lines, '\n', names, '\n',
		     digest(request.form));

	std::string key = "AWS4" + signing.secret_key, scope;
	for (const std::string &part : {day, signing.region, signing.service, std::string("aws4_request")}) {
		key = crypto::hmac_sha256(key, part);
		scope += text(scope.empty() ? "" : "/", part);
	}
	const std::string signature = crypto::hmac_sha256(
		key, text("AWS4-HMAC-SHA256\n", time, '\n', scope, '\n', digest(canonical)));
	headers.push_back(text("Authorization: AWS4-HMAC-SHA256 Credential=", signing.access_key_id, '/',
			       scope, ", SignedHeaders=", names, ", Signature=", crypto::to_hex(signature)));
	return headers;
}

} // namespace neuwerk::api
