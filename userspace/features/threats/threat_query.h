// Describes which threat findings a request wants, together with the settings that apply to them.
#pragma once

#include "api/http/http.h"
#include "policy/regex/regex.h"
#include "store/state/state.h"

#include <array>
#include <map>
#include <set>

namespace neuwerk::api {

inline constexpr std::array<std::string_view, 4> severities{"low", "medium", "high", "critical"};

class Silences {
public:
	Silences() = default;
	explicit Silences(std::string_view record); // It skips what it cannot read.
	[[nodiscard]] bool covers(std::string_view indicator, bool is_hostname) const;

private:
	std::set<std::string, std::less<>> exact_;
	std::vector<policy::Pattern> patterns_;
};

struct ThreatQuery {
	std::map<std::string, std::vector<std::string>> fields =
		{}; // Each must have one of its values, in lower case.
	std::vector<std::string> feeds = {};
	std::int64_t since_s = INT64_MIN, until_s = INT64_MAX;
	bool is_alertable_only = false;
	std::uint32_t limit = 500;
	std::string threshold = "high";
	Silences silences = {};
};

// Returns the query without a filter, which has the stored threshold and silences.
[[nodiscard]] Result<ThreatQuery> stored_threat_query(const state::Store &store);
// Fails with invalid_argument for an invalid parameter value.
[[nodiscard]] Result<ThreatQuery> threat_query(const state::Store &store, const Call &call);

} // namespace neuwerk::api
