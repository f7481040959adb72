// Declares the readers of JSON documents. A missing or mistyped member reads as empty.
#pragma once

#include "policy/sets/formats/collector.h"

#include <boost/json/value.hpp>

namespace neuwerk::feeds {

using Json = boost::json::value;

[[nodiscard]] inline const Json &field(const Json &object, std::string_view key)
{
	static const Json null;
	const Json *found = object.is_object() ? object.get_object().if_contains(key) : nullptr;
	return found ? *found : null;
}

[[nodiscard]] inline std::string_view string_of(const Json &value)
{
	return value.is_string() ? std::string_view(value.get_string()) : "";
}

[[nodiscard]] inline std::string_view text_field(const Json &object, std::string_view key)
{
	return string_of(field(object, key));
}

[[nodiscard]] inline std::span<const Json> items_of(const Json &value)
{
	return value.is_array() ? std::span<const Json>(value.get_array().data(), value.get_array().size())
				: std::span<const Json>();
}

void read_aws(const Json &document, Collector &collector);
void read_google(const Json &document, Collector &collector);
void read_azure(const Json &document, Collector &collector);
void read_github(const Json &document, Collector &collector);
void read_microsoft365(const Json &document, Collector &collector);
void read_abuse_ch(const Json &document, Collector &collector);
void read_any_json(const Json &document, Collector &collector);
void read_taxii(std::span<const Json> pages, Collector &collector);

} // namespace neuwerk::feeds
