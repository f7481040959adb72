// Reads the fields of a JSON request body or of a stored record.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::json_body {

// A JSON object. Every error is invalid_argument "invalid json: <detail>". Absent and null are the same.
// Reading a duplicate key is an error. Unknown keys are ignored, and may nest to depth 128.
class Body {
public:
	[[nodiscard]] static Result<Body> parse(std::string_view json); // the root must be an object

	[[nodiscard]] bool has(std::string_view key) const;                 // once, and not null
	[[nodiscard]] Result<std::string> text(std::string_view key) const; // required
	[[nodiscard]] Result<std::optional<std::string>> text_or_none(std::string_view key) const;
	[[nodiscard]] Result<bool> flag(std::string_view key) const; // required
	[[nodiscard]] Result<std::optional<bool>> flag_or_none(std::string_view key) const;
	[[nodiscard]] Result<std::optional<std::int64_t>> integer_or_none(std::string_view key) const;
	[[nodiscard]] Result<std::optional<std::vector<std::string>>>
	texts_or_none(std::string_view key) const;
	// A value of any kind, as compact JSON text: documents inside a body.
	[[nodiscard]] Result<std::optional<std::string>> json_or_none(std::string_view key) const;

	struct Tree;

private:
	std::shared_ptr<const Tree> tree_;
};

// Copies several fields of a Body into variables and keeps the first error. A variable keeps its value if the
// key is absent or null, and after an error.
class Fields {
public:
	using Choices = std::vector<std::string_view>;

	explicit Fields(std::string_view json) : body_(Body::parse(json)) {}

	void required(std::string_view key, std::string &into);
	void required(std::string_view key, bool &into);
	void required(std::string_view key, std::string &into, const Choices &choices);
	void optional(std::string_view key, std::string &into, const Choices &choices);
	// Reads a bool, an int64_t, a string or a vector of strings. All but int64_t may be optional.
	template <typename Target>
	void optional(std::string_view key, Target &into)
	{
		if constexpr (std::is_same_v<Target, bool> || std::is_same_v<Target, std::optional<bool>>)
			copy(&Body::flag_or_none, key, into);
		else if constexpr (std::is_same_v<Target, std::int64_t>)
			copy(&Body::integer_or_none, key, into);
		else if constexpr (std::is_assignable_v<Target &, std::string>)
			copy(&Body::text_or_none, key, into);
		else
			copy(&Body::texts_or_none, key, into);
	}

	void refuse(std::string_view detail); // with "invalid json: <detail>"
	[[nodiscard]] Result<> result() const;

private:
	void copy(auto read, std::string_view key, auto &into)
	{
		if (!body_)
			return;
		if (auto value = (*body_.*read)(key); !value)
			body_ = std::unexpected(value.error());
		else if (std::optional present = std::move(*value))
			into = std::move(*present); // NOLINT(bugprone-optional-value-conversion)
	}

	Result<Body> body_;
};

} // namespace neuwerk::json_body
