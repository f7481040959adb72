// Reads and encodes the settings that are single records, for their routes and the code that applies them.
#pragma once

#include "base/result.h"
#include "store/state/state.h"
#include "store/records/node_settings.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::api {

// The source of a setting. Responses show null instead until the setting is written.
inline constexpr std::string_view setting_source = "local";

struct PerformanceMode {
	bool is_enabled = true;
	bool is_set = false; // by a PUT
};
[[nodiscard]] Result<PerformanceMode> read_performance_mode(const state::Store &store);

struct ThreatIntel {
	bool is_enabled = true;
	std::string alert_threshold = "high"; // low, medium, high, critical
	bool is_set = false;
};
[[nodiscard]] Result<ThreatIntel> read_threat_intel(const state::Store &store);

// The stored value of a setting that overrides the configuration of every node.
struct Choice {
	std::string word = {};                     // empty: not set
	std::optional<std::int64_t> until_ms = {}; // Unix time

	[[nodiscard]] bool counts_at(std::int64_t now_ms) const
	{
		return !word.empty() && now_ms < until_ms.value_or(INT64_MAX);
	}
};
inline constexpr std::int64_t choice_longest_s = 2'592'000; // 30 days
[[nodiscard]] Result<Choice> choice_of(const records::NodeSetting &setting, std::string_view record);
[[nodiscard]] std::string record_of(const records::NodeSetting &setting, const Choice &choice);

// These two decode and encode the record, for updates.
[[nodiscard]] Result<ThreatIntel> threat_intel_of(std::string_view record);
[[nodiscard]] std::string record_of(const ThreatIntel &settings);

// The feeds of the earlier Rust implementation, in its order.
inline constexpr std::string_view threat_feeds[] = {"threatfox", "urlhaus", "spamhaus_drop"};
inline constexpr int feed_refresh_interval_s = 3600;

} // namespace neuwerk::api
