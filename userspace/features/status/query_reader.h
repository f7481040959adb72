// Reads query parameters, and keeps the first error. An empty value counts as absent.
#pragma once

#include "api/http/http.h"

namespace neuwerk::daemon {

class QueryReader {
public:
	explicit QueryReader(const api::Call &call) : call_(call) {}

	[[nodiscard]] std::string text(std::string_view key) const;
	[[nodiscard]] std::int64_t number(std::string_view key, std::int64_t otherwise);
	[[nodiscard]] std::size_t limit(std::int64_t otherwise, std::size_t max);
	// Returns the index of the choice. The first one is the default.
	[[nodiscard]] std::size_t choice(std::string_view key, const std::vector<std::string_view> &choices);
	template <typename Enum>
	[[nodiscard]] std::optional<Enum> enumerator(std::string_view key, const auto &names)
	{
		if (text(key).empty())
			return std::nullopt;
		return static_cast<Enum>(choice(key, {names.begin(), names.end()}));
	}
	[[nodiscard]] bool flag(std::string_view key);
	void refuse(std::string_view key, std::string_view expected);

	std::optional<api::Response> refusal;

private:
	const api::Call &call_;
};

// Returns the index of the parameter `range` in usage::ranges.
[[nodiscard]] std::size_t read_range(QueryReader &query);

} // namespace neuwerk::daemon
