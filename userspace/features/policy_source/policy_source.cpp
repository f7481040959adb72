// Starts the polls, passes reloads on to them, and wraps the routes of the policy.
#include "features/policy_source/policy_source.h"

#include "api/http/routes.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/text.h"
#include "controller/config/section.h"
#include "controller/policy/policy_component.h"
#include "features/policy_source/poll_thread.h"

namespace neuwerk::daemon {

namespace {

using policy_source::SourceConfig;

constexpr const char *data_plane_warning =
	"policy.url has no effect: a data plane gets its policy from the control plane";

Result<> check_source_files(const Config &config)
{
	const auto &source = config.of<SourceConfig>();
	SystemFiles files;
	if (source.url.empty() || config.subscription)
		return {};
	return read_access(files, source).map([](const policy_source::Access &) {});
}

bool has_new_revision(const api::Response &response)
{
	const auto has = [&](std::string_view name) {
		return std::ranges::any_of(response.headers,
					   [&](const auto &header) { return header.first == name; });
	};
	return has("X-Neuwerk-Generation") && !has("X-Neuwerk-Unchanged");
}

} // namespace

const ConfigSection PolicySource::config_section{policy_source::config_keys, check_source_files};

PolicySource::PolicySource(Context &context, PolicyComponent &policy, ClusterNode &cluster,
			   LeaderlessNode &leaderless)
    : context_(context), policy_(policy),
      thread_(std::make_unique<SourcePollThread>(context, policy, cluster, leaderless))
{
	if (context.config.subscription)
		return;
	thread_->configure(context.config, false);
	policy.on_reload([this] {
		const auto fresh = read_config(context_.files, context_.config_path, context_.config.flags,
					       context_.config.sections);
		if (fresh)
			thread_->configure(*fresh, true);
		else
			log::error("policy.url was not reloaded: " + fresh.error().what);
	});
}

PolicySource::~PolicySource() = default;

// After `catch_up`, the history shows which version the cluster has.
Result<> PolicySource::start(Phase phase)
{
	if (phase == Phase::serve && !context_.config.subscription)
		thread_->start();
	return {};
}

void PolicySource::stop()
{
	thread_->stop();
}

bool PolicySource::is_edited() const
{
	const auto history = policy_.policies().policy_history();
	return history && !history->empty() && thread_->status().is_edited(history->front());
}

void PolicySource::add_checks(Checks &checks) const
{
	if (const auto status = thread_->status(); !status.url.empty())
		status.add_checks(checks, policy_.controller().current_record());
	else if (context_.config.subscription && !context_.config.of<SourceConfig>().url.empty())
		checks.push_back({.name = "policy_source",
				  .ok = true,
				  .detail = data_plane_warning,
				  .is_warning = true});
}

void PolicySource::add_metrics(MetricsPage &page) const
{
	if (const auto status = thread_->status(); !status.url.empty())
		status.add_metrics(page, is_edited());
}

void PolicySource::report_source(api::Routes &routes) const
{
	for (api::Route &route : routes) {
		const bool is_status = route.path == "/api/v1/policy/status",
			   is_diff = route.path == "/api/v1/policy/diff";
		const bool writes =
			route.method != api::Method::get && route.placement == api::Placement::leader &&
			(route.path.starts_with("/api/v1/polic") || route.path.starts_with("/api/v1/config"));
		if (!route.handle || !(is_status || is_diff || writes))
			continue;
		route.handle = [this, is_status, is_diff,
				handle = std::move(route.handle)](const api::Call &call) {
			api::Response response = handle(call);
			const auto status = thread_->status();
			if (status.url.empty())
				return response;
			if (is_status && response.status == 200)
				response.body = status.added_to(response.body, is_edited());
			else if (is_diff)
				response.headers.emplace_back("X-Neuwerk-Policy-Source",
							      printable_ascii(status.url));
			else if (has_new_revision(response))
				response.headers.emplace_back(
					"X-Neuwerk-Warning",
					printable_ascii(text("the policy follows ", status.url,
							     ", whose next version overwrites this edit")));
			return response;
		};
	}
}

} // namespace neuwerk::daemon
