// settings/*.json: performance mode, threat intelligence and its silences.
#include "controller/migration/plan.h"

#include "api/handling/settings_records.h"
#include "store/records/threat_silence.h"
#include "base/text.h"
#include "store/records/records.h"

#include <utility>

namespace neuwerk::migration {

namespace {

Result<> read_performance_mode(Reading &reading)
{
	const auto file = reading.directory.object("settings/performance-mode.json");
	if (!file)
		return std::unexpected(file.error());
	if (!*file)
		return {};
	const json::value *enabled = (*file)->content.if_contains("enabled");
	if (!enabled || !enabled->is_bool())
		return damaged((*file)->path, "enabled: neither true nor false");
	reading.plan.items.push_back({std::string(records::key::performance_mode),
				      enabled->get_bool() ? "1" : "0", (*file)->path});
	return {};
}

// The earlier implementation downloads these unless its settings say otherwise.
void warn_of_stopped_feeds(const json::value &settings, Report &report)
{
	constexpr std::pair<std::string_view, std::string_view> feeds[] = {
		{"threatfox", "https://threatfox.abuse.ch/export/json/recent/"},
		{"urlhaus", "https://urlhaus.abuse.ch/downloads/text_recent/"},
		{"spamhaus_drop", "https://www.spamhaus.org/drop/drop_v4.json"}};
	const auto is_off = [&](const std::string &pointer) {
		json::error_code error;
		const json::value *enabled = settings.find_pointer(pointer, error);
		return enabled && *enabled == false;
	};
	for (const auto &[name, url] : feeds)
		if (!is_off("/enabled") && !is_off(text("/baseline_feeds/", name, "/enabled")))
			report.warnings.push_back(
				text("the threat feed ", name,
				     " stops. Read its publisher's terms, then run: neuwerkctl feed add ",
				     name, " --url ", url));
}

Result<> read_threat_intel(Reading &reading)
{
	const auto file = reading.directory.object("settings/threat-intel.json");
	if (!file)
		return std::unexpected(file.error());
	warn_of_stopped_feeds(*file ? (*file)->content : json::object(), reading.plan.report);
	if (!*file)
		return {};
	const auto settings = api::threat_intel_of(json::serialize((*file)->content));
	if (!settings)
		return damaged((*file)->path, settings.error().what);
	reading.plan.items.push_back(
		{std::string(records::key::threat_intel), api::record_of(*settings), (*file)->path});
	return {};
}

Result<> read_silences(Reading &reading)
{
	const auto file = reading.directory.object("settings/threat-intel-silences.json");
	if (!file)
		return std::unexpected(file.error());
	if (!*file)
		return {};
	const json::value *items = (*file)->content.if_contains("items");
	if (!items || !items->is_array())
		return damaged((*file)->path, "no list 'items': restore it from a backup");
	std::optional<std::string> list;
	for (const json::value &item : items->get_array()) {
		const std::string entry = json::serialize(item);
		if (const auto silence = records::read_silence(entry); !silence)
			return damaged((*file)->path, text(silence.error().what, ": ", entry));
		auto longer = records::append_silence(list, entry);
		if (!longer)
			return damaged((*file)->path, longer.error().what);
		list = std::move(*longer);
	}
	if (list)
		reading.plan.items.push_back(
			{std::string(records::key::threat_silences), std::move(*list), (*file)->path});
	return {};
}

} // namespace

Result<> read_settings(Reading &reading)
{
	return read_performance_mode(reading)
		.and_then([&] { return read_threat_intel(reading); })
		.and_then([&] { return read_silences(reading); });
}

} // namespace neuwerk::migration
