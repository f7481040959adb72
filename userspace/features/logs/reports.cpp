// Shows the state and the losses of the outputs in the API, /ready and the metrics.
#include "base/text.h"
#include "controller/component/metrics_page.h"
#include "features/logs/logs.h"
#include "features/logs/logs_config.h"
#include "features/logs/records/router.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace {

constexpr std::string_view log_status_schema = R"({"type":"object","properties":{
"poller_events_lost":{"type":"integer"},
"outputs":{"type":"array","items":{"type":"object","properties":{
"name":{"type":"string"},"type":{"type":"string"},"destination":{"type":"string"},
"records":{"type":"array","items":{"type":"string"}},
"state":{"type":"string","enum":["ok","dropping","failing"]},"error":{"type":"string"},
"sent":{"type":"integer"},"queued":{"type":"integer"},"lost":{"type":"integer"}}}}}})";

boost::json::object json_of_output(const logs::Output &output)
{
	const logs::OutputStatus status = output.status();
	const char *working_state = status.has_lost_recently ? "dropping" : "ok";
	return {{"name", output.settings.name},
		{"type", logs::type_names.at(static_cast<std::size_t>(output.settings.type))},
		{"destination", destination_of(output.settings)},
		{"records", boost::json::value_from(topics_of(output.settings))},
		{"state", status.error.empty() ? working_state : "failing"},
		{"error", status.error},
		{"sent", status.sent},
		{"queued", status.queued},
		{"lost", status.lost}};
}

} // namespace

void Logs::add_routes(api::Routes &routes, api::Services &)
{
	const auto show = [this](const api::Call &) {
		boost::json::array outputs;
		for (const logs::Output &output : router_->outputs)
			outputs.push_back(json_of_output(output));
		const boost::json::object body{{"outputs", std::move(outputs)},
					       {"poller_events_lost", lost_event_count_.load()}};
		return api::Response{.body = boost::json::serialize(body)};
	};
	routes.push_back(
		{.method = api::Method::get,
		 .path = "/api/v1/logs/status",
		 .access = api::Access::user,
		 .reads = api::Reads::no_body,
		 .documentation = {.tag = "Diagnostics",
				   .summary = "Get the state and the losses of this node's log outputs",
				   .response = log_status_schema},
		 .handle = show});
}

// A collector's failure must not take the node out of service, so this is at most a warning.
void Logs::add_checks(Checks &checks) const
{
	if (router_->outputs.empty())
		return;
	std::string problems;
	const auto add = [&](const auto &...parts) {
		problems += text(problems.empty() ? "" : "; ", parts...);
	};
	for (const logs::Output &output : router_->outputs) {
		const logs::OutputStatus status = output.status();
		if (!status.error.empty())
			add(output.settings.name, ": ", status.error);
		if (status.has_lost_recently)
			add(output.settings.name, ": ", status.lost, " records did not fit in the queue");
	}
	if (context_.clock.now() < loss_warning_until_.load())
		add(lost_event_count_.load(), " events of the poller or the proxy were lost");
	set_check(checks, {.name = "log_export",
			   .ok = true,
			   .detail = problems.empty() ? "no output reports an error" : problems,
			   .gating = false,
			   .is_warning = !problems.empty()});
}

void Logs::add_metrics(MetricsPage &page) const
{
	const auto family = [&](std::string_view name, MetricType type, std::string_view help,
				auto value_of) {
		page.family(name, type, help);
		for (const logs::Output &output : router_->outputs)
			page.add(static_cast<double>(std::invoke(value_of, output.status())),
				 {{"output", output.settings.name}});
		if (router_->outputs.empty())
			page.add(0);
	};
	family("log_export_sent_total", MetricType::counter, "Records that an output has delivered",
	       &logs::OutputStatus::sent);
	family("log_export_lost_total", MetricType::counter, "Records that did not fit in an output's queue",
	       &logs::OutputStatus::lost);
	family("log_export_queued", MetricType::gauge, "Records that wait for delivery",
	       &logs::OutputStatus::queued);
	family("log_export_failing", MetricType::gauge, "1 while an output cannot deliver",
	       [](const logs::OutputStatus &status) { return !status.error.empty(); });
	page.counter("log_export_poller_events_lost_total", lost_event_count_,
		     "Events that were lost between the poller or the proxy and the outputs");
}

} // namespace neuwerk::daemon
