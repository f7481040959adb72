// Encodes a report as JSON.
#include "features/member_reports/member_report.h"

#include "base/json_fields.h"
#include "controller/config/common_settings.h"

namespace neuwerk::daemon {

std::string MemberReport::json() const
{
	boost::json::object fields{{"format", format},
				   {"name", name},
				   {"zone", zone},
				   {"gateway", is_gateway},
				   {"pair", is_in_pair},
				   {"drained", is_drained},
				   {"settings", boost::json::value_from(settings)}};
	if (std::string whole = boost::json::serialize(fields); whole.size() <= limit_bytes)
		return whole;
	fields.erase("settings");
	return boost::json::serialize(fields);
}

std::optional<MemberReport> MemberReport::of(std::string_view json)
{
	auto fields = json.size() <= limit_bytes ? json_fields::object_of(json) : std::nullopt;
	if (!fields || json_fields::integer_member(*fields, "format") != format)
		return std::nullopt;
	MemberReport report{printable(json_fields::text_member(*fields, "name").value_or("")),
			    printable(json_fields::text_member(*fields, "zone").value_or("")),
			    (*fields)["gateway"] == true, (*fields)["pair"] == true,
			    (*fields)["drained"] == true};
	if (const auto *settings = (*fields)["settings"].if_object())
		for (const auto &[key, value] : *settings)
			if (value.is_string())
				report.settings.emplace(key, value.get_string());
	return report;
}

std::vector<std::string> MemberReport::differences(const MemberReport &other) const
{
	if (!is_gateway || !other.is_gateway || (is_in_pair && other.is_in_pair) ||
	    (!zone.empty() && !other.zone.empty() && zone != other.zone))
		return {};
	return setting_differences(settings, other.settings, other.name);
}

} // namespace neuwerk::daemon
