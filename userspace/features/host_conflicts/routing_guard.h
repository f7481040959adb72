// Keeps Neuwerk's routing rules in effect while other programs change the host, and provides the check
// `routing`.
#pragma once

#include "base/loop_thread.h"
#include "controller/component/context.h"
#include "controller/host/host_watch.h"
#include "features/host_conflicts/routing_survey.h"

namespace neuwerk::daemon {

// It has its own thread, so that a long policy write does not delay a repair.
class RoutingGuard final : public Component {
public:
	explicit RoutingGuard(Context &context) : context_(context) {}

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_checks(Checks &checks) const override;

private:
	void survey();

	Context &context_;
	HostWatch rule_watch_, route_watch_;
	mutable std::mutex mutex_; // for findings_
	RoutingFindings findings_;
	LoopThread thread_;
};

} // namespace neuwerk::daemon
