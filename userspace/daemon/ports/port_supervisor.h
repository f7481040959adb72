// Keeps the data ports configured and the poller running. It does not wait for the store.
#pragma once

#include "base/loop_thread.h"
#include "controller/policy/policy_component.h"
#include "controller/host/host_watch.h"
#include "controller/supervision/hang_detector.h"
#include "daemon/ports/port_reconciler.h"

namespace neuwerk::daemon {

class Status;

class PortSupervisor final : public Component {
public:
	using Dependencies = Needs<PolicyComponent, Status>;
	PortSupervisor(Context &context, PolicyComponent &policy, Status &status);

	Result<> start(Phase phase) override;
	void stop() override;

private:
	[[nodiscard]] PortReconciler::Dependencies reconciler_dependencies();
	[[nodiscard]] Result<> start_watches();
	void start_timers();
	void reconcile();
	void choose_gateways();
	void check_poller(); // on watchdog_

	Context &context_;
	const DataplaneConfig &config_;
	PolicyController &controller_;
	Status &status_;
	PortReconciler reconciler_;
	HostWatch link_watch_, route_watch_, settings_watch_;
	HangDetector hang_detector_;
	std::uint32_t polled_ticks_ = 0; // at the last check
	LoopThread watchdog_;            // last: it uses the other members
};

} // namespace neuwerk::daemon
