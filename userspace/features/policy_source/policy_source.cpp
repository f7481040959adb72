// Starts the polls, passes reloads on to them, and reports the source to the routes of the policy.
#include "features/policy_source/policy_source.h"

#include "api/handling/services.h"
#include "base/log.h"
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
	return read_access(files, source).transform([](const policy_source::Access &) {});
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
	policy.add_reload_warning([this] {
		const auto status = thread_->status();
		const PolicyRecord &current = policy_.controller().current_record();
		return status.loaded_revision != 0 && status.is_edited(current)
			       ? "policy.url: an unchanged document is not applied again: " +
					 status.edit_warning(current)
			       : "";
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

void PolicySource::add_routes(api::Routes &, api::Services &services)
{
	services.policy_url = [this] { return thread_->status().url; };
	services.with_policy_source = [this](const std::string &json) {
		const auto status = thread_->status();
		return status.url.empty() ? json : status.added_to(json, is_edited());
	};
}

} // namespace neuwerk::daemon
