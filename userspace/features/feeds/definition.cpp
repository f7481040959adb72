// Validates a definition. No error repeats the URL or a header.
#include "features/feeds/definition.h"

#include "api/handling/handling.h"
#include "api/handling/settings_records.h"
#include "base/json_fields.h"
#include "base/printable.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"

namespace neuwerk::feeds {

namespace {

constexpr std::size_t text_limit_bytes = 4096, list_limit_count = 64;
constexpr std::int64_t spamhaus_pause_s = 3600;
constexpr std::string_view recognised_format = "auto"; // An edit removes the stored format with it.

std::unexpected<Error> invalid(std::string what)
{
	return fail(ErrorKind::invalid_argument, std::move(what));
}

Result<> check_source(const Definition &feed)
{
	const auto is_plain = [](const std::string &each) {
		return each.size() <= text_limit_bytes && printable(each) == each;
	};
	if (feed.headers.size() > list_limit_count || feed.selection.size() > list_limit_count ||
	    !is_plain(feed.url) || !std::ranges::all_of(feed.headers, is_plain) ||
	    !std::ranges::all_of(feed.selection, is_plain))
		return invalid(text("url, headers and select: each has up to ", list_limit_count,
				    " texts of up to ", text_limit_bytes,
				    " bytes, without control characters"));
	for (const std::string &header : feed.headers)
		if (const std::size_t colon = header.find(':');
		    colon == 0 || colon >= header.find(' ') || colon + 1 >= header.size())
			return invalid("headers: write each as 'Name: value'");
	for (const std::string &each : feed.selection)
		if (!each.contains('='))
			return invalid(text("select: write '", each, "' as KEY=VALUE"));
	if (feed.url.empty())
		return feed.headers.empty() ? Result<>() : invalid("headers: they need a url");
	const auto url = api::parse_url(feed.url);
	if (!url || url->host.empty() || (url->scheme != "https" && url->scheme != "http"))
		return invalid("url: expected an absolute URL that starts with https:// or http://");
	return {};
}

Result<Definition> with_fields(Definition feed, std::string_view json, const api::Fields::Choices &formats)
{
	api::Fields fields(json);
	fields.optional("url", feed.url);
	fields.optional("headers", feed.headers);
	fields.optional("format", feed.format, formats);
	fields.optional("select", feed.selection);
	fields.optional("keep_reserved", feed.keeps_reserved);
	fields.optional("use_url_hosts", feed.uses_url_hosts);
	fields.optional("include_subdomains", feed.includes_subdomains);
	fields.optional("interval_secs", feed.interval_s);
	fields.optional("threat_severity", feed.severity, {"none", "low", "medium", "high", "critical"});
	feed.url = trimmed(feed.url);
	if (feed.severity == "none")
		feed.severity.clear();
	NW_TRY(check_feed_name(feed.name));
	NW_TRY(fields.result());
	NW_TRY(check_source(feed));
	if (const std::int64_t shortest_s = std::max<std::int64_t>(feed.shortest_pause_s(), 1);
	    feed.interval_s < shortest_s || feed.interval_s > longest_interval_s)
		return invalid(text("interval_secs: expected ", shortest_s, " to ", longest_interval_s,
				    " for this publisher"));
	return feed;
}

} // namespace

Result<> check_feed_name(std::string_view name)
{
	if (!name.empty() && name.size() <= name_limit_bytes && name.find_first_of("._-") != 0 &&
	    name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == std::string_view::npos)
		return {};
	return invalid(text("a feed name has 1 to ", name_limit_bytes,
			    " lower-case letters, digits, dots, hyphens and underscores, and starts with a "
			    "letter or digit"));
}

Result<Definition> Definition::of_request(std::string name, std::string_view json)
{
	Definition feed{std::move(name)};
	if (std::ranges::count(api::threat_feeds, feed.name) != 0)
		feed.severity = feed.name == "spamhaus_drop" ? "critical" : "high";
	return with_fields(std::move(feed), json, {format_names.begin(), format_names.end()});
}

Result<Definition> Definition::edited(std::string_view json) const
{
	api::Fields::Choices formats(format_names.begin(), format_names.end());
	formats.push_back(recognised_format);
	Definition feed = NW_TRY(with_fields(*this, json, formats));
	std::optional<std::vector<std::string>> new_headers;
	api::Fields(json).optional("headers", new_headers);
	if (!headers.empty() && !new_headers && feed.source() != source())
		return invalid("the stored request headers can hold a key, so they do not go to another "
			       "server: give them again, or remove them");
	if (feed.format == recognised_format)
		feed.format.clear();
	return feed;
}

Result<Definition> Definition::of_record(std::string_view json, const crypto::SealingKey &sealing)
{
	json_fields::Reader fields(json, "feed record");
	const auto secrets = crypto::unseal(sealing, fields.text("secret_envelope"));
	json_fields::Reader source(secrets.value_or(""), "the sealed URL of a feed");
	Definition feed{fields.text("name"),
			source.text("url"),
			source.list("headers"),
			fields.text("format"),
			fields.list("select"),
			fields.number("keep_reserved") != 0,
			fields.number("use_url_hosts") != 0,
			fields.number("interval_secs"),
			fields.text("threat_severity"),
			fields.text_or("names", "exact") == "domains"};
	NW_TRY(fields.check());
	NW_TRY(source.check());
	return feed;
}

std::string Definition::record(const crypto::SealingKey &sealing) const
{
	return json_fields::Writer()
		.set("name", name)
		.set("source", source())
		.set("write_id", crypto::random_uuid()) // A new URL or header must change the entity tag.
		.set("secret_envelope",
		     crypto::seal(sealing,
				  json_fields::Writer().set("url", url).set("headers", headers).json()))
		.set("format", format)
		.set("select", selection)
		.set("keep_reserved", keeps_reserved ? 1 : 0)
		.set("use_url_hosts", uses_url_hosts ? 1 : 0)
		.set("interval_secs", interval_s)
		.set("threat_severity", severity)
		.set("names", includes_subdomains ? "domains" : "exact")
		.json();
}

ReadOptions Definition::read_options(std::int64_t now_s) const
{
	const auto index =
		static_cast<std::size_t>(std::ranges::find(format_names, format) - format_names.begin());
	return {index < format_names.size() ? std::optional(static_cast<Format>(index)) : std::nullopt,
		selection, keeps_reserved, now_s, includes_subdomains};
}

std::string Definition::source() const
{
	const auto parts = api::parse_url(url);
	if (!parts)
		return "upload";
	const std::string host = !parts->host.contains(':') ? parts->host : text('[', parts->host, ']');
	return text(parts->scheme, "://", host, parts->port.empty() ? "" : ":", parts->port);
}

std::int64_t Definition::shortest_pause_s() const
{
	return hosts::is_within(api::parse_url(url).value_or(api::Url()).host, "spamhaus.org")
		       ? spamhaus_pause_s
		       : 0;
}

bool Definition::reads_like(const Definition &other) const
{
	const auto meaning = [](const Definition &feed) {
		return std::tie(feed.url, feed.headers, feed.format, feed.selection, feed.keeps_reserved,
				feed.uses_url_hosts, feed.includes_subdomains);
	};
	return meaning(*this) == meaning(other);
}

} // namespace neuwerk::feeds
