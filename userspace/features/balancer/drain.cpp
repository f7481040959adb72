// Reports a drain in the checks and the metrics, and delays a stop until the flows have ended.
#include "features/balancer/drain.h"

#include "base/text.h"
#include "controller/component/metrics_page.h"
#include "controller/modes/distribution/distribution_node.h"
#include "controller/supervision/notify.h"
#include "features/balancer/balancer_config.h"
#include "features/balancer/open_flows.h"
#include "features/service_plane/service_plane.h"
#include "features/status/status.h"

#include <condition_variable>

namespace neuwerk::daemon {

namespace {

constexpr Duration flow_count_period = std::chrono::seconds(1);
constexpr Duration stop_allowance = std::chrono::seconds(90); // after the drain; systemd's default timeout

std::string drain_detail(const DrainReasons &reasons)
{
	if (reasons.by_stop)
		return "instance is draining: neuwerkd stops when its flows have ended";
	return text("instance is draining: until `neuwerkctl drain --undo`",
		    reasons.by_control_plane ? " and `neuwerkctl nodes drain --undo`" : "");
}

} // namespace

Drain::Drain(Context &context, DistributionNode &distribution, Status &status, ServicePlane &service_plane)
    : context_(context), distribution_(distribution), status_(status), service_plane_(service_plane),
      state_(context.files, context.clock, context.config.paths.state)
{
	distribution.is_drained_locally = [this] {
		const DrainReasons now = state_.reasons();
		return now.by_operator || now.by_stop;
	};
}

Result<> Drain::start(Phase phase)
{
	if (phase != Phase::restore)
		return {};
	state_.restore();
	if (state_.reasons().by_operator)
		log::warning("this node is drained, and reports not ready until `neuwerkctl drain --undo`");
	return {};
}

void Drain::stop()
{
	waiter_ = {};
}

DrainReasons Drain::reasons() const
{
	state_.set_by_control_plane(distribution_.is_drained_by_control_plane());
	return state_.reasons();
}

bool Drain::is_in_pair() const
{
	return context_.config.dataplane.nat.pair_node != 0;
}

Result<> Drain::set_drained(bool is_drained)
{
	if (const auto stored = state_.set_by_operator(is_drained); !stored)
		return fail(
			stored.error().kind,
			text(is_drained ? "cannot drain: " : "cannot undo the drain: ", stored.error().what));
	log::info(is_drained ? "drain: this node reports not ready, and keeps serving" : "drain: undone");
	return {};
}

DrainProgress Drain::progress()
{
	const auto &config = context_.config.of<BalancerConfig>();
	DrainProgress now{reasons()};
	if (!now.reasons.any())
		return now;
	const auto elapsed = std::chrono::floor<std::chrono::seconds>(state_.elapsed());
	now.delay_left_s = std::max<std::int64_t>(0, config.drain_delay_s - elapsed.count());
	if (context_.config.dataplane.ports.empty())
		now.open_flows = 0;
	else if (const auto count =
			 service_plane_.count_open_connections().and_then([&](std::uint64_t proxied) {
				 return count_open_flows(status_.monitor().poller(), proxied,
							 config.drain_idle_s);
			 }))
		now.open_flows = *count;
	return now;
}

bool Drain::drain_before(std::function<void()> stop)
{
	const std::chrono::seconds timeout(context_.config.of<BalancerConfig>().drain_on_stop_s);
	if (timeout.count() == 0 || state_.reasons().by_stop)
		return false;
	state_.set_by_stop();
	context_.notify.extend_timeout(timeout + stop_allowance);
	log::info(text("draining for at most ", timeout.count(),
		       " s before the stop; a second signal stops at once"));
	waiter_ = std::jthread([this, deadline = context_.clock.now() + timeout,
				stop = std::move(stop)](const std::stop_token &token) {
		await_flows(token, deadline);
		(void)context_.loop.post(stop);
	});
	return true;
}

void Drain::await_flows(const std::stop_token &token, Instant deadline)
{
	std::mutex mutex;
	std::unique_lock lock(mutex);
	for (std::condition_variable_any pause; !token.stop_requested();
	     pause.wait_for(lock, token, flow_count_period, [] { return false; })) {
		const DrainProgress now = progress();
		if (now.is_finished())
			return log::info("drain: all flows have ended");
		if (context_.clock.now() >= deadline)
			return log::warning(
				text("drain: balancer.drain_on_stop_secs has passed; open flows: ",
				     now.open_flows ? text(*now.open_flows) : "unknown"));
	}
}

void Drain::add_routes(std::vector<api::Route> &routes, api::Services &)
{
	add_drain_routes(routes, *this);
}

// DistributionNode has set the check if the control plane is the only reason.
void Drain::add_checks(Checks &checks) const
{
	if (const DrainReasons now = reasons(); now.by_operator || now.by_stop)
		set_check(checks,
			  {"draining", false,
			   text(drain_detail(now),
				is_in_pair() ? "; `neuwerkctl pair handover` moves the floating addresses"
					     : "")});
}

void Drain::add_metrics(MetricsPage &page) const
{
	const DrainReasons now = state_.reasons(); // The checks of the same request have refreshed it.
	page.family("node_drained", MetricType::gauge, "1 while this node is drained for this reason.");
	page.add(now.by_operator ? 1 : 0, {{"reason", "operator"}});
	page.add(now.by_control_plane ? 1 : 0, {{"reason", "control_plane"}});
	page.add(now.by_stop ? 1 : 0, {{"reason", "stop"}});
}

} // namespace neuwerk::daemon
