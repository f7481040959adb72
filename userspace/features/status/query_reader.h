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
	[[nodiscard]] bool flag(std::string_view key);
	void refuse(std::string_view key, std::string_view expected);

	std::optional<api::Response> refusal;

private:
	const api::Call &call_;
};

} // namespace neuwerk::daemon
