// Parses a JSON list and recognises its publisher. It also reads the lists of Spamhaus and abuse.ch.
#include "policy/sets/formats/json_readers.h"

#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/sets/formats/lines.h"
#include "policy/sets/formats/readers.h"
#include "policy/sets/formats/value.h"

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/parser.hpp>
#include <boost/json/serialize.hpp>

namespace neuwerk::feeds {

namespace {

// In the exports of ThreatFox, Feodo Tracker and URLhaus.
std::string_view abuse_ch_item(const Json &record)
{
	for (const std::string_view key : {"ioc_value", "ip_address", "url"})
		if (const std::string_view item = text_field(record, key); !item.empty())
			return item;
	return {};
}

const Json &first_item(const Json &list)
{
	return items_of(list).empty() ? field(list, "") : items_of(list)[0];
}

std::optional<Format> recognise_json(const Json &document)
{
	const auto has = [](const Json &object, std::string_view key) {
		return !field(object, key).is_null();
	};
	if (has(document, "prefixes"))
		return has(first_item(field(document, "prefixes")), "ip_prefix") ? Format::aws
										 : Format::google;
	if (has(document, "values") && has(document, "changeNumber"))
		return Format::azure;
	if (has(document, "verifiable_password_authentication"))
		return Format::github;
	if (has(document, "objects") || has(document, "more"))
		return Format::taxii;
	if (has(first_item(document), "serviceArea"))
		return Format::microsoft365;
	const bool has_members = document.is_object() && !document.get_object().empty();
	if (!abuse_ch_item(first_item(has_members ? document.get_object().begin()->value() : document))
		     .empty())
		return Format::abuse_ch;
	return {};
}

} // namespace

// The document is an array of records, or an object with such an array for each id.
void read_abuse_ch(const Json &document, Collector &collector)
{
	const auto read_records = [&](const Json &records) {
		for (const Json &record : items_of(records)) {
			collector.position++;
			collector.add(
				abuse_ch_item(record),
				{.ports = tcp_and_udp(port_of(serialize(field(record, "port")))),
				 .confidence = confidence_of(serialize(field(record, "confidence_level")))});
		}
	};
	read_records(document);
	if (document.is_object())
		for (const auto &member : document.get_object())
			read_records(member.value());
}

// Each line is an object, and the last one counts the others.
void read_spamhaus(std::string_view list, Collector &collector)
{
	std::int64_t record_count = 0;
	bool is_whole = false;
	for_each_line(list, collector.position, [&](std::string_view line) {
		boost::system::error_code error;
		const Json record = boost::json::parse(line, error);
		is_whole = text_field(record, "type") == "metadata" &&
			   field(record, "records") == Json(record_count);
		if (const std::int64_t *time_s = field(record, "timestamp").if_int64();
		    time_s && *time_s > 0 && *time_s <= UINT32_MAX)
			collector.published_s = *time_s;
		if (error)
			return collector.skip("the line is not valid JSON");
		if (is_whole)
			return;
		record_count++;
		collector.add(text_field(record, "cidr"));
	});
	if (!is_whole)
		collector.refuse("it does not end with a metadata line that counts its records, so it is cut "
				 "off or damaged");
}

Format read_json(std::span<const std::string_view> pages, std::optional<Format> format, Collector &collector)
{
	boost::json::monotonic_resource memory;
	std::vector<Json> documents;
	for (const std::string_view page : pages) {
		boost::system::error_code error;
		boost::json::parser parser;
		parser.reset(&memory);
		const std::size_t offset = parser.write(page, error);
		documents.push_back(error ? Json() : parser.release());
		if (error)
			collector.refuse("it is cut off or is not valid JSON: " +
					 json_fault(page, offset, error.message()));
	}
	const Json &first = documents.front();
	if (!format)
		format = recognise_json(first);
	if (!format)
		collector.refuse(text("it is JSON, but not a list in a known format: ",
				      quoted(trimmed(pages.front())), "; the format json reads any shape"));
	if (!format || collector.has_refused())
		return Format::plain;
	static const std::map<Format, void (*)(const Json &, Collector &)> readers{
		{Format::abuse_ch, read_abuse_ch}, {Format::aws, read_aws},
		{Format::google, read_google},     {Format::azure, read_azure},
		{Format::github, read_github},     {Format::microsoft365, read_microsoft365},
		{Format::json, read_any_json}};
	if (format == Format::taxii)
		read_taxii(documents, collector);
	else
		readers.at (*format)(first, collector);
	return *format;
}

} // namespace neuwerk::feeds
