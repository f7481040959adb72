// Reads the parameters of a request for threat findings, and the stored silences.
#include "features/threats/threat_query.h"

#include "api/handling/diagnostics_query.h"
#include "api/handling/settings_records.h"
#include "base/json_fields.h"
#include "base/spelling.h"
#include "base/text.h"
#include "store/records/records.h"

#include <algorithm>
#include <charconv>

namespace neuwerk::api {

namespace {

struct QueryChoice {
	std::string_view parameter;
	std::vector<std::string_view> values;
};

// Values are case-insensitive, and blank values are ignored.
const std::vector<QueryChoice> &choices()
{
	static const std::vector<QueryChoice> all{{"indicator_type", {"hostname", "ip"}},
						  {"severity", {"low", "medium", "high", "critical"}},
						  {"observation_layer", {"dns", "tls", "l4"}},
						  {"match_source", {"stream", "backfill"}},
						  {"alertable_only", {"true", "false"}},
						  {"alertable", {"true", "false"}}};
	return all;
}

std::unexpected<Error> bad_value(std::string_view parameter, std::string_view value)
{
	return fail(ErrorKind::invalid_argument, text("invalid ", parameter, " value: ", value));
}

std::vector<std::string> values_of(const Call &call, std::string_view parameter)
{
	std::vector<std::string> values;
	for (const std::string &value : call.query_values(parameter))
		if (!is_blank(value))
			values.push_back(lower(trimmed(value)));
	return values;
}

Result<> read_parameters(const Call &call, ThreatQuery &query)
{
	for (const QueryChoice &choice : choices())
		for (const std::string &value : call.query_values(choice.parameter))
			if (!is_blank(value) && std::ranges::count(choice.values, lower(trimmed(value))) == 0)
				return bad_value(choice.parameter, value);
	std::int64_t limit = 0;
	for (const auto &[parameter, number] :
	     {std::pair("since", &query.since_s), {"until", &query.until_s}, {"limit", &limit}})
		for (const std::string &value : call.query_values(parameter)) {
			const std::string_view digits = trimmed(value);
			const auto [end, error] =
				std::from_chars(digits.data(), digits.data() + digits.size(), *number);
			if (!digits.empty() && (error != std::errc{} || end != digits.data() + digits.size()))
				return bad_value(parameter, value);
		}
	for (const char *field :
	     {"indicator_type", "severity", "observation_layer", "match_source", "source_group"})
		if (auto values = values_of(call, field); !values.empty())
			query.fields[field] = std::move(values);
	query.feeds = values_of(call, "feed");
	for (const char *parameter : {"alertable_only", "alertable"})
		query.is_alertable_only |= std::ranges::count(values_of(call, parameter), "true") != 0;
	query.limit = finding_limit(call).value_or(1);
	return {};
}

} // namespace

Silences::Silences(std::string_view record)
{
	auto list = json_fields::object_of(record).value_or(boost::json::object());
	if (!list["items"].is_array())
		return;
	for (const boost::json::value &item : list["items"].get_array()) {
		const auto value = item.is_object() ? json_fields::text_member(item.get_object(), "value")
						    : std::nullopt;
		if (value && json_fields::text_member(item.get_object(), "kind") == "exact")
			exact_.insert(*value);
		else if (value && policy::problem_of_regex(*value, policy::Case::insensitive).empty())
			patterns_.emplace_back(*value, policy::Case::insensitive);
	}
}

bool Silences::covers(std::string_view indicator, bool is_hostname) const
{
	return exact_.contains(indicator) ||
	       (is_hostname && std::ranges::any_of(patterns_, [&](const policy::Pattern &each) {
			return each.is_found_in(indicator);
		}));
}

Result<ThreatQuery> stored_threat_query(const state::Store &store)
{
	const auto settings = NW_TRY(read_threat_intel(store));
	return store.get(records::key::threat_silences)
		.transform([&](const std::optional<state::Record> &silences) {
			return ThreatQuery{.threshold = settings.alert_threshold,
					   .silences = Silences(silences ? silences->value : "")};
		});
}

Result<ThreatQuery> threat_query(const state::Store &store, const Call &call)
{
	auto query = NW_TRY(stored_threat_query(store));
	return read_parameters(call, query).transform([&] { return query; });
}

} // namespace neuwerk::api
