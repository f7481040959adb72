// Connects the policy controller to the event loop, the store and the other components.
#include "controller/policy/policy_component.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/component/registry.h"
#include "controller/host/host.h"
#include "controller/host/routes.h"

#include <csignal>

namespace neuwerk::daemon {

namespace {

Result<Config> read_config_for_reload(const Context &context)
{
	if (context.config.subscription)
		return fail(ErrorKind::forbidden, api::ask_the_control_plane);
	if (!context.startup.is_serving)
		return fail(ErrorKind::unavailable, context.startup.is_quarantined ? "the records are damaged"
										   : "neuwerkd is starting");
	auto fresh = read_config(context.files, context.config_path, context.config.flags,
				 context.config.sections);
	if (fresh) // The pools belong to the section dataplane, which needs a restart.
		fresh->policy.nat_groups = context.config.policy.nat_groups;
	return fresh;
}

Result<> swap_with_components(Context &context, const model::Policy *policy,
			      const policy::Surroundings &compile_context, std::uint32_t generation)
{
	return context.registry.swap_policy({policy, compile_context, generation},
					    [&] { return context.enforcer.flip(generation); });
}

} // namespace

PolicyComponent::PolicyComponent(Context &context)
    : context_(context), cache_(context.files, context.config.paths.state),
      controller_({.enforcer = context.enforcer,
		   .copy = cache_,
		   .files = context.files,
		   .generations = generations_,
		   .clock = context.clock,
		   .now_ms = context.now_ms,
		   .leads = [this] { return leads_(); },
		   .wait_for = [this](const auto &answer) { return policies_.writer().wait_for(answer); },
		   .flip = std::bind_front(swap_with_components, std::ref(context)),
		   .background = [this](auto work) { policies_.writer().run_in_background(std::move(work)); },
		   .routes = &kernel_routes()}),
      policies_(context.loop, controller_)
{
}

Result<> PolicyComponent::start(Phase phase)
{
	if (phase == Phase::restore)
		context_.loop.on_signal(
			SIGHUP, [this] { policies_.writer().post([this] { (void)reload_on_writer(); }); });
	if (phase == Phase::enforce)
		return context_.startup.retry("data ports", [this] {
			return facts_of(context_.config.dataplane).and_then([this](Facts &&ports) {
				return controller_.start(context_.config, std::move(ports));
			});
		});
	if (phase == Phase::serve)
		context_.loop.every(control_period, [this] { policies_.tick(); });
	return {};
}

void PolicyComponent::stop()
{
	policies_.writer().finish();
	const std::lock_guard turn(context_.loop.turn());
	controller_.finish_copy();
}

void PolicyComponent::add_checks(Checks &checks) const
{
	constexpr std::size_t shown_limit_count = 20;
	const std::vector<std::string> &openings = controller_.converted_openings();
	std::string detail;
	for (const std::string &opening :
	     std::span(openings).first(std::min(openings.size(), shown_limit_count)))
		detail += text(detail.empty() ? "" : "; ", opening);
	if (openings.size() > shown_limit_count)
		detail += text("; and ", openings.size() - shown_limit_count,
			       " more: `neuwerkctl policy get | neuwerkctl policy validate -` lists all");
	if (!openings.empty())
		checks.push_back(
			{.name = "policy_converted", .ok = true, .detail = detail, .is_warning = true});
}

void PolicyComponent::add_support_files(std::vector<SupportFile> &files)
{
	files.push_back({"system/http/policy-status.json", [this] { return policies_.policy_status(); }});
}

Result<> PolicyComponent::open_records(state::Store &store, std::function<bool()> leads)
{
	leads_ = std::move(leads);
	records_.emplace(store);
	return controller_.open_repository(*records_).transform([this] { policies_.open(*records_); });
}

void PolicyComponent::on_reload(std::function<void()> hook)
{
	reload_hooks_.push_back(std::move(hook));
}

void PolicyComponent::add_reload_warning(std::function<std::string()> warning)
{
	reload_warnings_.push_back(std::move(warning));
}

void PolicyComponent::guard_reloads(PolicyController::KeepsRevision keeps)
{
	keeps_revision_ = std::move(keeps);
}

Result<PolicyWritten> PolicyComponent::reload()
{
	return policies_.writer().call([this] { return reload_on_writer(); });
}

Result<PolicyWritten> PolicyComponent::reload_on_writer()
{
	auto applied = read_config_for_reload(context_).and_then(
		[this](const Config &fresh) { return controller_.reload(fresh, keeps_revision_); });
	if (!applied) {
		log::error(text("reload refused, nothing changed: ", applied.error().what));
		return applied;
	}
	for (const auto &hook : reload_hooks_)
		hook();
	for (const auto &source : reload_warnings_)
		if (std::string warning = source(); !warning.empty())
			applied->warnings.push_back(std::move(warning));
	for (const std::string &warning : applied->warnings)
		log::warning(warning);
	log::info(
		"reloaded the policy section and the certificate; other sections take effect with a restart");
	return applied;
}

} // namespace neuwerk::daemon
