// Renders the state of policy.url.
#include "features/policy_source/source_status.h"

#include "base/json_fields.h"
#include "base/printable.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "controller/component/metrics_page.h"

namespace neuwerk::policy_source {

void SourceStatus::record(const Poll &poll, std::int64_t now_ms)
{
	poll_counts.at(static_cast<std::size_t>(poll.outcome))++;
	matching_revision = poll.matching_revision;
	loaded_revision = poll.loaded_revision;
	if (poll.outcome == Outcome::unchanged || poll.outcome == Outcome::applied)
		last_success_ms = now_ms;
	if (poll.outcome != Outcome::waiting || !poll.error.empty())
		error = poll.error;
}

bool SourceStatus::is_edited(const api::PolicyRecord &current) const
{
	return current.revision != 0 && current.source != url_source && current.revision != matching_revision;
}

std::string SourceStatus::edit_warning(const api::PolicyRecord &current) const
{
	const std::string stays = text("revision ", current.revision, " by ", printable(current.author),
				       " did not come from ", url, ", whose next version overwrites it");
	return loaded_revision == 0
		       ? stays
		       : text(stays, "; to return to the document now, run `neuwerkctl policy rollback ",
			      loaded_revision, '`');
}

// The check never fails, because an outage of the source would otherwise take all nodes out of service.
void SourceStatus::add_checks(daemon::Checks &checks, const api::PolicyRecord &current) const
{
	for (daemon::Check &check : checks)
		if (check.name == "policy_ready" && !check.ok && current.revision == 0)
			check.detail = text("policy store not initialized: waiting for the policy at ", url,
					    error.empty() ? "" : ": ", error);
	std::string warning = error.empty() ? "" : text(url, " was not applied: ", error);
	if (is_edited(current))
		warning += text(warning.empty() ? "" : "; ", edit_warning(current));
	const std::string detail =
		last_success_ms == 0 ? text("waiting for ", url)
				     : text(url, ", checked at ", format_time_s(last_success_ms / 1000));
	checks.push_back({.name = "policy_source",
			  .ok = true,
			  .detail = warning.empty() ? detail : warning,
			  .is_warning = !warning.empty()});
}

void SourceStatus::add_metrics(daemon::MetricsPage &page, bool is_edited) const
{
	constexpr std::array outcomes{"unchanged", "applied", "waiting", "failed"};
	page.gauge("policy_source_failing", error.empty() ? 0 : 1,
		   "1 while the document at policy.url cannot be downloaded or applied.");
	page.gauge("policy_source_edited", is_edited ? 1 : 0,
		   "1 while the policy did not come from policy.url.");
	const std::int64_t last_success_s = last_success_ms / 1000;
	page.gauge("policy_source_last_success_timestamp_seconds", static_cast<double>(last_success_s),
		   "Unix time at which the document was last known to be loaded, or 0.");
	page.family("policy_source_polls_total", daemon::MetricType::counter, "Polls of policy.url.");
	for (std::size_t i = 0; i < outcomes.size(); i++)
		page.add(static_cast<double>(poll_counts.at(i)), {{"outcome", outcomes.at(i)}});
}

std::string SourceStatus::added_to(const std::string &policy_status, bool is_edited) const
{
	namespace json = boost::json;
	json::object out = json_fields::object_of(policy_status).value_or(json::object());
	out["source"] = json::object{{"url", url},
				     {"error", error.empty() ? json::value() : json::value(error)},
				     {"last_success", last_success_ms == 0
							      ? json::value()
							      : json::value(format_time(last_success_ms))},
				     {"edited", is_edited}};
	return json::serialize(out);
}

} // namespace neuwerk::policy_source
