// Reads and writes the fields of stored JSON objects. It exposes Boost.JSON, so only .cpp files include it.
#pragma once

#include "base/address.h"
#include "base/result.h"

#include <boost/json.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::json_fields {

// Returns nullopt unless the text is a JSON object.
[[nodiscard]] inline std::optional<boost::json::object> object_of(std::string_view text)
{
	boost::system::error_code error;
	auto parsed = boost::json::parse(text, error);
	if (error || !parsed.is_object())
		return std::nullopt;
	return std::move(parsed.get_object());
}

// Absent and null are the same.
[[nodiscard]] inline const boost::json::value *member(const boost::json::object &object, std::string_view key)
{
	const auto *value = object.if_contains(key);
	return value && !value->is_null() ? value : nullptr;
}

[[nodiscard]] inline std::optional<std::string> text_member(const boost::json::object &object,
							    std::string_view key)
{
	const auto *value = member(object, key);
	if (!value || !value->is_string())
		return std::nullopt;
	return std::string(value->get_string());
}

[[nodiscard]] inline std::optional<std::int64_t> integer_member(const boost::json::object &object,
								std::string_view key)
{
	const auto *value = member(object, key);
	if (!value || !value->is_int64())
		return std::nullopt;
	return value->get_int64();
}

[[nodiscard]] inline boost::json::value value_of(const std::optional<std::string> &text)
{
	return text ? boost::json::value(*text) : boost::json::value();
}

// Reads required members. A missing or mistyped member reads as empty, and check() reports the first one.
// Unknown members are ignored, because a later release may have written them.
class Reader {
public:
	// `what` starts the error message, for example "node record: <uuid>".
	Reader(std::string_view json, std::string what) : what_(std::move(what))
	{
		if (auto object = object_of(json))
			object_ = std::move(*object);
		else
			failure_ = "it is not a JSON object";
	}

	[[nodiscard]] std::string text(std::string_view key)
	{
		return required(key, text_member(object_, key));
	}
	[[nodiscard]] std::string text_or(std::string_view key, std::string_view otherwise)
	{
		return member(object_, key) ? text(key) : std::string(otherwise);
	}
	[[nodiscard]] std::string decoded(std::string_view key, const auto &decode)
	{
		return required(key, decode(text(key)));
	}
	[[nodiscard]] std::int64_t number(std::string_view key)
	{
		return required(key, integer_member(object_, key));
	}
	// Reads a number that is stored as text, because many JSON parsers round numbers above 2^53.
	[[nodiscard]] std::uint64_t decimal(std::string_view key)
	{
		return required(key, parse_number(text(key), UINT64_MAX));
	}
	[[nodiscard]] std::vector<std::string> list(std::string_view key)
	{
		return required(key, boost::json::try_value_to<std::vector<std::string>>(object_[key]));
	}
	void refuse(std::string_view key)
	{
		if (failure_.empty())
			failure_ = "field '" + std::string(key) + "' is missing or not what it should be";
	}
	[[nodiscard]] Result<> check() const
	{
		if (failure_.empty())
			return {};
		return fail(ErrorKind::corrupt,
			    what_ + ": " + failure_ + ": altered, or written by something else");
	}

private:
	template <typename Maybe>
	typename Maybe::value_type required(std::string_view key, Maybe value)
	{
		if (value)
			return std::move(*value);
		refuse(key);
		return {};
	}

	boost::json::object object_;
	std::string what_, failure_;
};

// Writes members in the order of their keys, so that equal records have equal bytes.
class Writer {
public:
	Writer &set(const std::string &key, const auto &value)
	{
		members_[key] = boost::json::value_from(value);
		return *this;
	}
	Writer &set_decimal(const std::string &key, std::uint64_t value)
	{
		return set(key, std::to_string(value));
	}
	[[nodiscard]] std::string json() const
	{
		return boost::json::serialize(boost::json::object(members_.begin(), members_.end()));
	}

private:
	std::map<std::string, boost::json::value> members_;
};

} // namespace neuwerk::json_fields
