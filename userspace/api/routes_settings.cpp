// Serves the routes for the performance mode and the threat-intel settings.
#include "api/all_routes.h"
#include "api/handling/handling.h"
#include "api/handling/settings_records.h"
#include "store/records/records.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

json::value source_of(bool is_set)
{
	return is_set ? json::value(setting_source) : json::value();
}

Response show(const PerformanceMode &mode)
{
	return {.body = json::serialize(
			json::object{{"enabled", mode.is_enabled}, {"source", source_of(mode.is_set)}})};
}

Response put_performance_mode(const Call &call, state::Session &session)
{
	PerformanceMode mode{.is_set = true};
	Fields fields(call.request.body);
	fields.required("enabled", mode.is_enabled);
	if (const auto read = fields.result(); !read)
		return error_response(read.error());
	const auto written = session.write(
		{state::put(std::string(records::key::performance_mode), mode.is_enabled ? "1" : "0")});
	if (!written)
		return error_response(written.error());
	return show(mode);
}

Response show(const ThreatIntel &settings)
{
	json::object feeds;
	for (const std::string_view feed : threat_feeds)
		feeds[feed] = {{"enabled", true}, {"refresh_interval_secs", feed_refresh_interval_s}};
	return {.body = json::serialize(json::object{{"enabled", settings.is_enabled},
						     {"alert_threshold", settings.alert_threshold},
						     {"baseline_feeds", feeds},
						     {"remote_enrichment", {{"enabled", false}}},
						     {"source", source_of(settings.is_set)}})};
}

// An absent key keeps its current value. Feeds and enrichment cannot be changed here.
Result<ThreatIntel> change_threat_intel(Document &document, const Call &call, state::Session &session)
{
	ThreatIntel after;
	const auto patch = [&](const std::optional<std::string> &current) -> Result<std::string> {
		auto before = NW_TRY(current ? threat_intel_of(*current) : ThreatIntel{});
		after = std::move(before);
		after.is_set = true;
		Fields fields(call.request.body);
		fields.optional("enabled", after.is_enabled);
		fields.optional("alert_threshold", after.alert_threshold,
				{"low", "medium", "high", "critical"});
		NW_TRY(fields.result());
		return record_of(after);
	};
	NW_TRY(document.change(session, patch));
	return after;
}

template <typename Value>
Response answer(const Result<Value> &result)
{
	return result ? show(*result) : error_response(result.error());
}

} // namespace

void add_settings_routes(Routes &routes, Services &services)
{
	routes.push_back(
		{.method = Method::get,
		 .path = "/api/v1/settings/performance-mode",
		 .access = Access::user,
		 .reads = Reads::no_body,
		 .placement = Placement::leader_or_stale,
		 .documentation = {.tag = "Settings",
				   .summary = "Get whether audit findings and the wiretap are enabled",
				   .response = "#PerformanceMode"},
		 .handle = [&services](const Call &) {
			 return answer(read_performance_mode(services.store));
		 }});
	routes.push_back({.method = Method::put,
			  .path = "/api/v1/settings/performance-mode",
			  .access = Access::user,
			  .reads = Reads::json_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = "Settings",
					    .summary = "Enable or disable audit findings and the wiretap",
					    .request = "#PerformanceModeUpdate",
					    .response = "#PerformanceMode"},
			  .change = put_performance_mode});
	const auto document =
		std::make_shared<Document>(services.store, std::string(records::key::threat_intel));
	routes.push_back(
		{.method = Method::get,
		 .path = "/api/v1/settings/threat-intel",
		 .access = Access::user,
		 .reads = Reads::no_body,
		 .placement = Placement::leader_or_stale,
		 .documentation = {.tag = "Settings",
				   .summary = "Get the threat intelligence settings",
				   .response = "#ThreatIntelSettings"},
		 .handle = [&services](const Call &) { return answer(read_threat_intel(services.store)); }});
	routes.push_back({.method = Method::put,
			  .path = "/api/v1/settings/threat-intel",
			  .access = Access::user,
			  .reads = Reads::json_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = "Settings",
					    .summary = "Change the threat intelligence settings",
					    .request = "#ThreatIntelSettingsUpdate",
					    .response = "#ThreatIntelSettings"},
			  .change = [document](const Call &call, state::Session &session) {
				  return answer(change_threat_intel(*document, call, session));
			  }});
}

} // namespace neuwerk::api
