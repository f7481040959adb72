// Follows the pages of a TAXII collection, and names the cause of each failure.
#include "features/feeds/download.h"

#include "base/percent_encoding.h"
#include "base/json_fields.h"
#include "base/printable.h"
#include "base/text.h"

#include <chrono>

namespace neuwerk::feeds {

namespace {

constexpr std::size_t page_limit_count = 1000, validator_limit_bytes = 256;
constexpr std::size_t taxii_page_count = 1000; // objects that a request asks for
constexpr long redirect_limit_count = 5;
constexpr std::string_view taxii_type = "application/taxii+json;version=2.1";

std::string with_parameter(std::string_view url, std::string_view key, std::string_view value)
{
	url = url.substr(0, url.find('#'));
	for (const char separator : {'?', '&'})
		if (const std::size_t old = url.find(text(separator, key, '='));
		    old != std::string_view::npos)
			return text(url.substr(0, old + 1), key, '=', percent_encoded(value),
				    url.substr(std::min(url.find('&', old + 1), url.size())));
	return text(url, !url.contains('?') ? '?' : '&', key, '=', percent_encoded(value));
}

bool is_taxii_collection(const Definition &feed)
{
	return feed.url.contains("/collections/") && feed.url.contains("/objects");
}

std::string first_url(const Definition &feed)
{
	const std::string url = lower(feed.url);
	if (feed.source() == "https://endpoints.office.com" && !url.contains("clientrequestid="))
		return with_parameter(feed.url, "clientRequestId", crypto::random_uuid());
	// Medallion fails on the second page of a request without a limit.
	if (is_taxii_collection(feed) && !url.contains("limit="))
		return with_parameter(feed.url, "limit", text(taxii_page_count));
	return feed.url;
}

// A TAXII server may refuse a request that accepts anything else.
std::vector<std::string> headers_of(const Definition &feed)
{
	std::vector<std::string> headers = feed.headers;
	const bool is_taxii = feed.format == name_of(Format::taxii) || is_taxii_collection(feed);
	if (is_taxii && std::ranges::none_of(headers, [](const std::string &each) {
		    return lower(each).starts_with("accept:");
	    }))
		headers.push_back(text("Accept: ", taxii_type));
	return headers;
}

// A server pages by `next`, or else by the time at which it added the last object (TAXII 2.1, section 3.5).
std::string next_url_of(const Definition &feed, api::OutboundResponse &page)
{
	const auto envelope =
		!page.body.contains("\"more\"") ? std::nullopt : json_fields::object_of(page.body);
	const boost::json::value *more = envelope ? envelope->if_contains("more") : nullptr;
	if (!more || *more != true)
		return {};
	if (const std::string next = json_fields::text_member(*envelope, "next").value_or(""); !next.empty())
		return with_parameter(first_url(feed), "next", next);
	const std::string &last = page.headers["x-taxii-date-added-last"];
	return last.empty() ? "" : with_parameter(first_url(feed), "added_after", last);
}

std::string validator_in(api::OutboundResponse &response, const std::string &name)
{
	const std::string &value = response.headers[name];
	return value.size() <= validator_limit_bytes && printable_ascii(value) == value ? value : "";
}

std::unexpected<Error> status_error(int status, std::size_t page)
{
	const char *meaning = status == 401 || status == 403   ? ": the key is missing or not accepted"
			      : status == 404 || status == 410 ? ": the list is not at this URL"
			      : status == 429                  ? ": the publisher limits the rate"
			      : status / 100 == 3
				      ? ": a feed with headers follows no redirect, so use the final URL"
				      : "";
	return fail(ErrorKind::unavailable, text("the server answered with status ", status,
						 page == 1 ? meaning : text(" for page ", page)));
}

} // namespace

Download download(const Definition &feed, const Validators &known, const DownloadOptions &options)
{
	using std::chrono::steady_clock;
	const auto deadline = steady_clock::now() + std::chrono::seconds(options.timeout_s);
	api::OutboundRequest request{.url = first_url(feed),
				     .headers = headers_of(feed),
				     .ca_pem = options.ca_pem,
				     .limit_bytes = feed_limit_bytes,
				     .accepts_compression = true,
				     // libcurl would send the headers to the next host too.
				     .redirect_limit_count = feed.headers.empty() ? redirect_limit_count : 0,
				     .proxy = options.proxy,
				     .is_cancelled = options.is_cancelled};
	if (!known.etag.empty())
		request.headers.push_back("If-None-Match: " + known.etag);
	if (!known.last_modified.empty())
		request.headers.push_back("If-Modified-Since: " + known.last_modified);
	for (std::vector<std::string> pages; pages.size() < page_limit_count;) {
		request.timeout_ms = std::max<long>(
			std::chrono::duration_cast<std::chrono::milliseconds>(deadline - steady_clock::now())
				.count(),
			1);
		auto response = options.fetch(request);
		if (!response)
			return {fail(ErrorKind::unavailable, printable(response.error().what))};
		if (response->status == 304 && pages.empty() && !(known.etag + known.last_modified).empty())
			return {pages, known};
		if (response->status != 200)
			return {status_error(response->status, pages.size() + 1),
				{},
				response->retry_after_s};
		const std::string next = next_url_of(feed, *response);
		if (next == request.url && !pages.empty() && pages.back() == response->body)
			return {fail(ErrorKind::unavailable, text("the server repeats page ", pages.size()))};
		pages.push_back(std::move(response->body));
		if (next.empty() &&
		    pages.size() == 1) // The first page of several says nothing about the others.
			return {std::move(pages),
				{validator_in(*response, "etag"), validator_in(*response, "last-modified")}};
		if (next.empty())
			return {std::move(pages)};
		request.url = next;
		request.headers = headers_of(feed);
		request.limit_bytes -= pages.back().size();
	}
	return {fail(ErrorKind::unavailable, text("it has more than ", page_limit_count, " pages"))};
}

} // namespace neuwerk::feeds
