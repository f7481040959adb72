// Renders the policy status as JSON for the API.
#include "base/timestamps.h"
#include "controller/policy/policy_controller.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

json::value time_of(const std::optional<std::int64_t> &unix_ms)
{
	return unix_ms ? json::value(format_time(*unix_ms)) : json::value();
}

} // namespace

std::string to_json(const PolicyStatus &status)
{
	json::object out{
		{"revision", status.revision},
		{"generation", status.generation},
		{"enforced_revision", status.enforced_revision},
		{"enforced_since", time_of(status.enforced_since_ms)},
		{"pending", nullptr},
		{"confirm", nullptr},
		{"last_error", status.last_error.empty() ? json::value() : json::value(status.last_error)}};
	if (const auto &pending = status.pending)
		out["pending"] = {{"revision", pending->revision},
				  {"since", time_of(pending->since_ms)},
				  {"attempts", pending->attempt_count},
				  {"last_error", pending->last_error}};
	if (const auto &confirmation = status.confirmation)
		out["confirm"] = {{"revision", confirmation->revision},
				  {"previous_revision", confirmation->previous_revision},
				  {"deadline", time_of(confirmation->deadline_ms)}};
	return json::serialize(out);
}

} // namespace neuwerk::daemon
