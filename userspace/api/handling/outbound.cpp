// Implements outbound HTTP requests and URL parsing with libcurl.
#include "api/handling/outbound.h"

#include "api/handling/aws_signature.h"
#include "api/handling/written_uuid.h"
#include "base/address.h"
#include "base/text.h"

#include <curl/curl.h>

#include <memory>
#include <mutex>

namespace neuwerk::api {

namespace {

constexpr long connect_timeout_ms = 20'000;
constexpr const char *kept_headers[] = {"etag", "last-modified", "x-taxii-date-added-last"};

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

// Returns the scheme (RFC 3986 §3.1), or "". libcurl cannot parse a URL without "//", such as "mailto:x".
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
	const OutboundRequest &request;
	CURL *handle;
	std::string body = {};
	bool is_too_large = false;
};

long status_of(CURL *handle)
{
	long status = 0;
	curl_easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &status);
	return status;
}

// Returning 0 ends the transfer.
std::size_t append_body(char *bytes, std::size_t, std::size_t count, void *target)
{
	Download &download = *static_cast<Download *>(target);
	if (download.request.on_data && status_of(download.handle) == 200)
		return download.request.on_data({bytes, count}) ? count : 0;
	download.is_too_large = download.body.size() + count > download.request.limit_bytes;
	if (download.is_too_large || !download.request.wants_body)
		return 0;
	download.body.append(bytes, count);
	return count;
}

int check_cancelled(void *target, curl_off_t, curl_off_t, curl_off_t, curl_off_t)
{
	const OutboundRequest &request = static_cast<Download *>(target)->request;
	return request.is_cancelled && request.is_cancelled() ? 1 : 0;
}

void set_transfer_options(CURL *handle, Download &download)
{
	const OutboundRequest &request = download.request;
	curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, append_body);
	curl_easy_setopt(handle, CURLOPT_WRITEDATA, &download);
	curl_easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, check_cancelled);
	curl_easy_setopt(handle, CURLOPT_XFERINFODATA, &download);
	curl_easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(handle, CURLOPT_CONNECTTIMEOUT_MS, connect_timeout_ms);
	curl_easy_setopt(handle, CURLOPT_FOLLOWLOCATION, request.redirect_limit_count == 0 ? 0L : 1L);
	curl_easy_setopt(handle, CURLOPT_MAXREDIRS, request.redirect_limit_count);
	curl_easy_setopt(handle, CURLOPT_REDIR_PROTOCOLS_STR,
			 lower(scheme_of(request.url)) == "http" ? "http,https" : "https");
	if (request.accepts_compression)
		curl_easy_setopt(handle, CURLOPT_ACCEPT_ENCODING, "gzip");
	if (request.proxy.empty())
		return;
	curl_easy_setopt(handle, CURLOPT_PROXY, request.proxy.c_str());
	curl_easy_setopt(handle, CURLOPT_NOPROXY, "");
}

OutboundResponse response_of(Download download)
{
	OutboundResponse response{static_cast<int>(status_of(download.handle)), std::move(download.body)};
	for (const char *name : kept_headers)
		if (curl_header *header = nullptr;
		    curl_easy_header(download.handle, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK)
			response.headers[name] = header->value;
	curl_off_t retry_after_s = 0;
	curl_easy_getinfo(download.handle, CURLINFO_RETRY_AFTER, &retry_after_s);
	response.retry_after_s = retry_after_s;
	return response;
}

void trust_only(CURL *handle, std::string ca_pem)
{
	curl_blob blob{ca_pem.data(), ca_pem.size(), CURL_BLOB_COPY};
	curl_easy_setopt(handle, CURLOPT_CAINFO_BLOB, &blob);
	curl_easy_setopt(handle, CURLOPT_CAPATH, nullptr);
}

void set_options(CURL *handle, const OutboundRequest &request, const OutboundOptions &options)
{
	if (options.is_put) {
		curl_easy_setopt(handle, CURLOPT_POSTFIELDS, request.form.c_str());
		curl_easy_setopt(handle, CURLOPT_CUSTOMREQUEST, "PUT");
	}
	if (options.bypasses_proxy)
		curl_easy_setopt(handle, CURLOPT_PROXY, "");
	if (options.signing)
		curl_easy_setopt(handle, CURLOPT_PATH_AS_IS, 1L); // "a/../b" is a valid key in S3.
}

bool has_delimited_body(CURL *handle)
{
	long version = 0;
	curl_off_t length = -1;
	curl_header *encoding = nullptr;
	curl_easy_getinfo(handle, CURLINFO_HTTP_VERSION, &version);
	curl_easy_getinfo(handle, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
	return version >= CURL_HTTP_VERSION_2_0 || length >= 0 ||
	       (curl_easy_header(handle, "transfer-encoding", 0, CURLH_HEADER, -1, &encoding) == CURLHE_OK &&
		lower(encoding->value).ends_with("chunked"));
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
	return Url{part_of(url.get(), CURLUPART_SCHEME), std::move(host), part_of(url.get(), CURLUPART_PORT)};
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

std::optional<std::int64_t> parse_http_date_s(const std::string &written)
{
	const std::int64_t time_s = curl_getdate(written.c_str(), nullptr);
	return time_s < 0 ? std::nullopt : std::optional(time_s);
}

Result<OutboundResponse> fetch(const OutboundRequest &request)
{
	return fetch_with(request, {});
}

Result<OutboundResponse> fetch_with(const OutboundRequest &request, const OutboundOptions &options)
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
	for (const std::string &header :
	     options.signing ? signed_headers(request, *options.signing, std::time(nullptr))
			     : request.headers)
		headers.reset(curl_slist_append(headers.release(), header.c_str()));
	curl_easy_setopt(handle.get(), CURLOPT_HTTPHEADER, headers.get());
	if (!request.form.empty())
		curl_easy_setopt(handle.get(), CURLOPT_POSTFIELDS, request.form.c_str());
	if (!request.ca_pem.empty())
		trust_only(handle.get(), request.ca_pem);
	Download download{request, handle.get()};
	set_transfer_options(handle.get(), download);
	set_options(handle.get(), request, options);
	curl_easy_setopt(handle.get(), CURLOPT_ERRORBUFFER, reason);
	const CURLcode code = curl_easy_perform(handle.get());
	if (code == CURLE_OK && options.needs_length && status_of(handle.get()) == 200 &&
	    !has_delimited_body(handle.get()))
		return fail(ErrorKind::unavailable, "the response has neither Content-Length nor chunked "
						    "encoding, so it may be truncated");
	if (code == CURLE_OK || (status_of(handle.get()) != 0 && !request.wants_body))
		return response_of(std::move(download));
	if (download.is_too_large)
		return fail(ErrorKind::unavailable,
			    text("the response exceeds ", request.limit_bytes, " bytes"));
	if (code == CURLE_UNSUPPORTED_PROTOCOL && request.redirect_limit_count != 0)
		return fail(ErrorKind::unavailable, "the server redirects to a URL that is not https");
	return fail(ErrorKind::unavailable, *reason ? reason : curl_easy_strerror(code));
}

} // namespace neuwerk::api
