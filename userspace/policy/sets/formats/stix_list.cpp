// Reads the STIX 2.1 indicators in the pages of a TAXII collection, or in a bundle.
#include "policy/sets/formats/json_readers.h"

#include "base/syntax_fault.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "policy/sets/formats/lines.h"

#include <algorithm>
#include <unordered_map>

namespace neuwerk::feeds {

namespace {

constexpr std::string_view host_properties[] = {"ipv4-addr:value", "ipv6-addr:value", "domain-name:value",
						"url:value", "network-traffic:dst_ref.value"};

struct Equality {
	std::string_view join, property, value; // `join` is the operator before it.
};

// Returns nothing if the pattern has another comparison, or a qualifier.
std::vector<Equality> equalities_of(std::string_view pattern)
{
	std::vector<Equality> equalities;
	constexpr std::string_view punctuation = " \t\r\n[]()=";
	for (bool is_first = true;; is_first = false) {
		const std::size_t open = pattern.find('\'');
		const std::string_view before = pattern.substr(0, open);
		const auto words = words_of(before, punctuation);
		if (open == std::string_view::npos)
			return words.empty() ? equalities : std::vector<Equality>();
		std::size_t close = open + 1;
		while (close < pattern.size() && pattern[close] != '\'')
			close += pattern[close] == '\\' ? 2 : 1;
		if (close >= pattern.size() || !trimmed(before).ends_with('=') ||
		    words.size() != (is_first ? 1U : 2U))
			return {};
		equalities.push_back({is_first ? "OR" : words[0], words.back(),
				      pattern.substr(open + 1, close - open - 1)});
		pattern.remove_prefix(close + 1);
	}
}

// Any operator but OR narrows the pattern, so the result is empty. The type of a destination does not.
std::vector<std::string_view> values_in_pattern(std::string_view pattern)
{
	constexpr std::string_view type = "network-traffic:dst_ref.type",
				   typed = "network-traffic:dst_ref.value";
	const std::vector<Equality> all = equalities_of(pattern);
	std::vector<std::string_view> values;
	for (std::size_t index = 0; index < all.size(); index++) {
		const auto is_pair = [&](std::string_view first, std::string_view second) {
			return index + 1 < all.size() && all[index].property == first &&
			       all[index + 1].join == "AND" && all[index + 1].property == second;
		};
		if (all[index].join != "OR")
			return {};
		if (is_pair(type, typed))
			values.push_back(all[++index].value);
		else if (is_pair(typed, type))
			values.push_back(all[index++].value);
		else if (std::ranges::count(host_properties, all[index].property) != 0)
			values.push_back(all[index].value);
		else
			return {};
	}
	return values;
}

std::int64_t time_field_ms(const Json &object, std::string_view key, std::int64_t otherwise)
{
	return parse_time_ms(text_field(object, key)).value_or(otherwise);
}

std::vector<std::string_view> values_of(const Json &indicator)
{
	const std::string_view language = text_field(indicator, "pattern_type");
	return values_in_pattern(language.empty() || language == "stix" ? text_field(indicator, "pattern")
									: "");
}

// Returns why an indicator lists nothing at this time, or null.
const char *withdrawal_of(const Json &indicator, std::int64_t now_s)
{
	if (field(indicator, "revoked") == Json(true))
		return " is revoked";
	if (std::ranges::count(items_of(field(indicator, "indicator_types")), Json("benign")) != 0)
		return " is benign";
	if (time_field_ms(indicator, "valid_until", Entry::never) / 1000 <= now_s)
		return " has expired";
	return time_field_ms(indicator, "valid_from", 0) / 1000 > now_s ? " is not valid yet" : nullptr;
}

// Returns whether it lists anything.
bool read_indicator(const Json &indicator, Collector &collector)
{
	const std::int64_t until_ms = time_field_ms(indicator, "valid_until", Entry::never);
	const char *withdrawal = withdrawal_of(indicator, collector.options.now_s);
	const auto values = values_of(indicator);
	if (withdrawal || values.empty()) {
		collector.skip(text(quoted(text_field(indicator, "pattern")),
				    withdrawal ? withdrawal
					       : " is not only a list of addresses, hostnames or URLs"));
		return false;
	}
	const Json &confidence = field(indicator, "confidence");
	for (const std::string_view value : values)
		collector.add(value, {.expires_s = until_ms == Entry::never ? Entry::never : until_ms / 1000,
				      .confidence = confidence_of(
					      confidence.is_int64() ? text(confidence.get_int64()) : "")});
	return true;
}

// An empty list is refused, which would keep the last revoked indicator enforced. An expired entry is not.
void add_expired_entry(const Json &indicator, Collector &collector)
{
	collector.add(values_of(indicator).front(), {.expires_s = 1});
	collector.warn("none of its indicators is valid now, so it matches nothing");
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
	const Json *withdrawn = nullptr;
	bool has_entries = false;
	for (const Json &page : pages)
		for (const Json &object : items_of(field(page, "objects"))) {
			collector.position++;
			const std::string_view id = text_field(object, "id");
			if (text_field(object, "type") != "indicator")
				collector.ignore(text(quoted(id), " is not an indicator"));
			else if (!id.empty() && latest[id] != &object)
				collector.ignore(text(quoted(id), " has a later version"));
			else if (read_indicator(object, collector))
				has_entries = true;
			else if (!values_of(object).empty())
				withdrawn = &object;
		}
	if (!has_entries && withdrawn)
		add_expired_entry(*withdrawn, collector);
}

} // namespace neuwerk::feeds
