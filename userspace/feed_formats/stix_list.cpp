// Reads the STIX 2.1 indicators in the pages of a TAXII collection, or in a bundle.
#include "feed_formats/json_readers.h"

#include "base/syntax_fault.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "feed_formats/lines.h"

#include <unordered_map>

namespace neuwerk::feeds {

namespace {

constexpr std::string_view host_properties[] = {"ipv4-addr:value", "ipv6-addr:value", "domain-name:value",
						"url:value", "network-traffic:dst_ref.value"};

// Returns the values of a pattern that consists of equalities and OR. Any other operator narrows the
// pattern, so the result is empty.
std::vector<std::string_view> values_in_pattern(std::string_view pattern)
{
	std::vector<std::string_view> values;
	constexpr std::string_view punctuation = " \t\r\n[]()=";
	for (bool is_first = true;; is_first = false) {
		const std::size_t open = pattern.find('\'');
		const std::string_view before = pattern.substr(0, open);
		const auto words = words_of(before, punctuation);
		if (open == std::string_view::npos)
			return words.empty() ? values : std::vector<std::string_view>();
		std::size_t close = open + 1;
		while (close < pattern.size() && pattern[close] != '\'')
			close += pattern[close] == '\\' ? 2 : 1;
		if (close >= pattern.size() || !trimmed(before).ends_with('=') ||
		    words.size() != (is_first ? 1U : 2U) || (!is_first && words[0] != "OR") ||
		    std::ranges::count(host_properties, words.back()) == 0)
			return {};
		values.push_back(pattern.substr(open + 1, close - open - 1));
		pattern.remove_prefix(close + 1);
	}
}

std::int64_t time_field_ms(const Json &object, std::string_view key, std::int64_t otherwise)
{
	return parse_time_ms(text_field(object, key)).value_or(otherwise);
}

void read_indicator(const Json &indicator, Collector &collector)
{
	const std::int64_t until_ms = time_field_ms(indicator, "valid_until", Entry::never);
	const std::string_view pattern = text_field(indicator, "pattern"),
			       language = text_field(indicator, "pattern_type");
	if (field(indicator, "revoked") == Json(true))
		return collector.skip(text(quoted(pattern), " is revoked"));
	if (until_ms / 1000 <= collector.options.now_s)
		return collector.skip(text(quoted(pattern), " has expired"));
	if (time_field_ms(indicator, "valid_from", 0) / 1000 > collector.options.now_s)
		return collector.skip(text(quoted(pattern), " is not valid yet"));
	const auto values = values_in_pattern(language.empty() || language == "stix" ? pattern : "");
	if (values.empty())
		collector.skip(text(quoted(pattern), " is not only a list of addresses, hostnames or URLs"));
	for (const std::string_view value : values)
		collector.add(value,
			      {.expires_s = until_ms == Entry::never ? Entry::never : until_ms / 1000});
}

} // namespace

void read_taxii(std::span<const Json> pages, Collector &collector)
{
	if (field(pages.back(), "more") == Json(true))
		return collector.refuse("its last page announces more: give all pages, in their order");
	std::unordered_map<std::string_view, const Json *> latest; // An update repeats the id.
	for (const Json &page : pages) {
		if (!field(page, "objects").is_array() && !field(page, "more").is_bool() &&
		    page != Json(boost::json::object()))
			return collector.refuse("one of its pages is not a TAXII envelope");
		for (const Json &object : items_of(field(page, "objects"))) {
			const Json *&known = latest[text_field(object, "id")];
			if (!known ||
			    time_field_ms(object, "modified", 0) >= time_field_ms(*known, "modified", 0))
				known = &object;
		}
	}
	for (const Json &page : pages)
		for (const Json &object : items_of(field(page, "objects"))) {
			collector.position++;
			const std::string_view id = text_field(object, "id");
			if (text_field(object, "type") == "indicator" &&
			    (id.empty() || latest[id] == &object))
				read_indicator(object, collector);
		}
}

} // namespace neuwerk::feeds
