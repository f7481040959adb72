// Encodes and decodes the settings that are single records.
#include "api/handling/settings_records.h"

#include "base/json_body/json_body.h"
#include "api/handling/records.h"
#include "store/records/damaged.h"
#include "store/records/records.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace json = boost::json;

Result<PerformanceMode> read_performance_mode(const state::Store &store)
{
	const auto record = NW_TRY(store.get(records::key::performance_mode));
	if (!record)
		return PerformanceMode{};
	const std::string &value = record->value;
	if (value != "0" && value != "1")
		return std::unexpected(records::damaged(records::key::performance_mode, "neither 0 nor 1"));
	return PerformanceMode{.is_enabled = value == "1", .is_set = true};
}

Result<Choice> choice_of(const records::NodeSetting &setting, std::string_view record)
{
	Choice choice;
	std::int64_t until_ms = 0;
	json_body::Fields fields(record);
	fields.required(setting.field, choice.word, setting.choices);
	fields.optional("until_ms", until_ms);
	if (const auto read = fields.result(); !read)
		return std::unexpected(records::damaged(setting.key, read.error().what));
	if (until_ms != 0)
		choice.until_ms = until_ms;
	return choice;
}

std::string record_of(const records::NodeSetting &setting, const Choice &choice)
{
	return json::serialize(
		json::object{{setting.field, choice.word},
			     {"until_ms", choice.until_ms ? json::value(*choice.until_ms) : json::value()}});
}

Result<ThreatIntel> threat_intel_of(std::string_view record)
{
	ThreatIntel settings{.is_set = true};
	json_body::Fields fields(record);
	fields.required("enabled", settings.is_enabled);
	fields.required("alert_threshold", settings.alert_threshold, {"low", "medium", "high", "critical"});
	if (const auto read = fields.result(); !read)
		return std::unexpected(records::damaged(records::key::threat_intel, read.error().what));
	return settings;
}

Result<ThreatIntel> read_threat_intel(const state::Store &store)
{
	const auto record = NW_TRY(store.get(records::key::threat_intel));
	if (!record)
		return ThreatIntel{};
	return threat_intel_of(record->value);
}

std::string record_of(const ThreatIntel &settings)
{
	return json::serialize(json::object{{"enabled", settings.is_enabled},
					    {"alert_threshold", settings.alert_threshold}});
}

} // namespace neuwerk::api
