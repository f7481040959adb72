// Takes this node out of a load balancer: it fails the check `draining`, and changes nothing else.
#pragma once

#include "controller/component/context.h"
#include "features/balancer/drain_state.h"

#include <thread>

namespace neuwerk::daemon {

class DistributionNode;
class ServicePlane;
class Status;

struct DrainProgress {
	DrainReasons reasons;
	std::int64_t delay_left_s = 0; // of balancer.drain_delay_secs
	// nullopt: the node is not drained, or the poller or the proxy does not answer.
	std::optional<std::uint64_t> open_flows = {};

	[[nodiscard]] bool is_finished() const
	{
		return reasons.any() && delay_left_s == 0 && open_flows == 0U;
	}
};

class Drain final : public Component {
public:
	using Dependencies = Needs<DistributionNode, Status, ServicePlane>;
	Drain(Context &context, DistributionNode &distribution, Status &status, ServicePlane &service_plane);

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(std::vector<api::Route> &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;

	// Drains for at most balancer.drain_on_stop_secs, and then runs `stop` on the control thread. Returns
	// false and does nothing if that key is 0, or if it was called before.
	[[nodiscard]] bool drain_before(std::function<void()> stop);

	[[nodiscard]] bool is_drained() const // from every thread
	{
		return reasons().any();
	}

	// These are safe from every thread except the control thread.
	[[nodiscard]] Result<> set_drained(bool is_drained);
	[[nodiscard]] DrainProgress progress();
	[[nodiscard]] bool is_in_pair() const;

private:
	void await_flows(const std::stop_token &token, Instant deadline);
	[[nodiscard]] DrainReasons reasons() const;

	Context &context_;
	DistributionNode &distribution_;
	Status &status_;
	ServicePlane &service_plane_;
	mutable DrainState state_; // reasons() copies the directive of the control plane into it.
	std::jthread waiter_;
};

void add_drain_routes(std::vector<api::Route> &routes, Drain &drain);

} // namespace neuwerk::daemon
