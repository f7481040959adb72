// HTTP requests to others and their URLs, over libcurl.
#include "api/handling/outbound.h"

#include "api/handling/written_uuid.h"
#include "base/address.h"
#include "base/text.h"

#include <curl/curl.h>

#include <memory>
#include <mutex>

namespace neuwerk::api {

namespace {

constexpr std::size_t download_limit_bytes = std::size_t{1} << 20;

struct Cleanup {
	void operator()(curl_slist *list) const
	{
		curl_slist_free_all(list);
	}
	void operator()(CURL *handle) const
	{
		curl_easy_cleanup(handle);
	}
	void operator()(CURLU *url) const
	{
		curl_url_cleanup(url);
	}
	void operator()(char *text) const
	{
		curl_free(text);
	}
};

// curl_global_init is not safe to run twice at once in every build of the library.
void start_library()
{
	static std::once_flag once;
	std::call_once(once, [] { curl_global_init(CURL_GLOBAL_DEFAULT); });
}

std::string part_of(CURLU *url, CURLUPart part)
{
	char *raw = nullptr;
	if (curl_url_get(url, part, &raw, 0) != CURLUE_OK)
		return {};
	const std::unique_ptr<char, Cleanup> text(raw);
	return lower(text.get());
}

// The scheme of "mailto:x", which libcurl, made for URLs with "//", does not read. Empty: none. RFC 3986
// §3.1.
std::string_view scheme_of(std::string_view text)
{
	const std::size_t colon = text.find(':');
	if (colon == std::string_view::npos || colon == 0)
		return {};
	const std::string scheme = lower(text.substr(0, colon));
	const bool is_scheme =
		scheme.front() >= 'a' && scheme.front() <= 'z' &&
		scheme.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789+-.") == std::string::npos;
	return is_scheme ? text.substr(0, colon) : std::string_view();
}

struct Download {
	std::size_t limit_bytes;
	std::string body = {};
};

// Returning 0 ends the transfer.
std::size_t append_body(char *bytes, std::size_t, std::size_t count, void *target)
{
	Download &download = *static_cast<Download *>(target);
	if (download.body.size() + count > download.limit_bytes)
		return 0;
	download.body.append(bytes, count);
	return count;
}

void trust_only(CURL *handle, std::string ca_pem)
{
	curl_blob blob{ca_pem.data(), ca_pem.size(), CURL_BLOB_COPY};
	curl_easy_setopt(handle, CURLOPT_CAINFO_BLOB, &blob);
	curl_easy_setopt(handle, CURLOPT_CAPATH, nullptr);
}

} // namespace

Result<Url> parse_url(std::string_view text)
{
	const std::string_view scheme = scheme_of(text);
	if (scheme.empty())
		return fail(ErrorKind::invalid_argument, "relative URL without a scheme");
	if (!text.substr(scheme.size() + 1).starts_with("//"))
		return Url{lower(scheme), {}};
	const std::unique_ptr<CURLU, Cleanup> url(curl_url());
	const CURLUcode code =
		curl_url_set(url.get(), CURLUPART_URL, std::string(text).c_str(), CURLU_NON_SUPPORT_SCHEME);
	if (code == CURLUE_NO_HOST)
		return Url{lower(scheme), {}};
	if (code != CURLUE_OK)
		return fail(ErrorKind::invalid_argument, curl_url_strerror(code));
	std::string host = part_of(url.get(), CURLUPART_HOST);
	if (host.size() > 2 && host.front() == '[')
		host = host.substr(1, host.size() - 2);
	return Url{part_of(url.get(), CURLUPART_SCHEME), std::move(host)};
}

bool is_safe_to_call(const Url &url)
{
	if (url.scheme == "https")
		return true;
	if (url.scheme != "http")
		return false;
	const auto address = parse_ipv4(url.host);
	return url.host == "localhost" || url.host == "::1" || (address && address->is_loopback());
}

Result<OutboundResponse> fetch(const OutboundRequest &request)
{
	start_library();
	const std::unique_ptr<CURL, Cleanup> handle(curl_easy_init());
	if (!handle)
		return fail(ErrorKind::unavailable, "libcurl has no memory");
	char reason[CURL_ERROR_SIZE] = "";
	curl_easy_setopt(handle.get(), CURLOPT_URL, request.url.c_str());
	curl_easy_setopt(handle.get(), CURLOPT_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(handle.get(), CURLOPT_TIMEOUT_MS, request.timeout_ms);
	curl_easy_setopt(handle.get(), CURLOPT_NOSIGNAL, 1L); // we have threads
	curl_easy_setopt(handle.get(), CURLOPT_NOPROXY, "localhost,127.0.0.1,::1");
	curl_easy_setopt(handle.get(), CURLOPT_USERAGENT, "neuwerk");
	std::unique_ptr<curl_slist, Cleanup> headers;
	for (const std::string &header : request.headers)
		headers.reset(curl_slist_append(headers.release(), header.c_str()));
	curl_easy_setopt(handle.get(), CURLOPT_HTTPHEADER, headers.get());
	if (!request.form.empty())
		curl_easy_setopt(handle.get(), CURLOPT_POSTFIELDS, request.form.c_str());
	if (!request.ca_pem.empty())
		trust_only(handle.get(), request.ca_pem);
	Download download{request.wants_body ? download_limit_bytes : 0};
	curl_easy_setopt(handle.get(), CURLOPT_WRITEFUNCTION, append_body);
	curl_easy_setopt(handle.get(), CURLOPT_WRITEDATA, &download);
	curl_easy_setopt(handle.get(), CURLOPT_ERRORBUFFER, reason);
	const CURLcode code = curl_easy_perform(handle.get());
	long status = 0;
	curl_easy_getinfo(handle.get(), CURLINFO_RESPONSE_CODE, &status);
	if (code == CURLE_OK || (status != 0 && !request.wants_body))
		return OutboundResponse{static_cast<int>(status), std::move(download.body)};
	if (code == CURLE_WRITE_ERROR)
		return fail(ErrorKind::unavailable,
			    text("the response exceeds ", download_limit_bytes, " bytes"));
	return fail(ErrorKind::unavailable, *reason ? reason : curl_easy_strerror(code));
}

} // namespace neuwerk::api
