// Picks the records of a list that have the wanted attributes, and explains a selection that finds none.
#pragma once

#include "base/result.h"

#include <map>
#include <set>
#include <span>
#include <string_view>

namespace neuwerk::feeds {

class Selection {
public:
	[[nodiscard]] static Result<Selection> parse(std::span<const std::string> terms);

	using Attribute = std::pair<std::string_view, std::string_view>; // a key in lower case, and a value
	// Letter case does not matter. The call also notes the attributes for check().
	[[nodiscard]] bool matches(std::span<const Attribute> attributes);
	[[nodiscard]] bool matches(std::initializer_list<Attribute> attributes)
	{
		return matches(std::span(attributes));
	}
	[[nodiscard]] bool has(const std::string &key) const
	{
		return wanted_.contains(key);
	}
	// Lists the values that the records had for a key.
	[[nodiscard]] std::string offered(const std::string &key) const;
	// Fails if a term, or all of them together, matched no record.
	[[nodiscard]] Result<> check() const;

private:
	using Values = std::set<std::string, std::less<>>;

	std::map<std::string, Values, std::less<>> wanted_, unmatched_, offered_;
	bool has_match_ = false;
};

} // namespace neuwerk::feeds
