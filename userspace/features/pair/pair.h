// Tells keepalived when this node can serve, and shares flows with the other node of a pair.
//
// A node without the section `pair` only waits for its fabric after a boot, and only if it admits VRRP.
// This is the last component, so it hands over before any other one stops.
#pragma once

#include "features/pair/flow_relay.h"
#include "features/pair/takeover_wait.h"
#include "features/status/status.h"

namespace neuwerk::daemon {

class Pair final : public Component {
public:
	using Dependencies = Needs<PolicyComponent, FabricNode, LeaderlessNode, Dns>;
	static const ConfigSection config_section;

	Pair(Context &context, PolicyComponent &policy, FabricNode &fabric, LeaderlessNode &leaderless,
	     Dns &dns);

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;

	// These are safe from every thread except the control thread.
	[[nodiscard]] Result<PairStatus> status() const;
	[[nodiscard]] Result<> hand_over();
	[[nodiscard]] Result<> resume();

private:
	void update();
	[[nodiscard]] std::string missing_state() const; // empty: this node has all of it
	[[nodiscard]] PairStatus status_on_loop() const;
	[[nodiscard]] bool await_standby() const;
	[[nodiscard]] std::string maintenance_path() const;

	Context &context_;
	const PairConfig &config_;
	const PolicyController &policy_;
	FabricNode &fabric_;
	const LeaderlessNode &leaderless_;
	const bool has_takeover_check_;
	FlowRelay relay_;
	std::mutex maintenance_mutex_; // for its file
	std::atomic<bool> is_in_maintenance_ = false;

	// Only the control thread uses these.
	TakeoverWait after_start_, after_link_change_;
	Facts ports_;
	std::string missing_state_ = "the start of neuwerkd";
	bool is_active_ = false;
	mutable bool is_ready_ = false, is_replicated_ = false; // at the last evaluation of the checks
};

void add_pair_routes(api::Routes &routes, Pair &pair);

} // namespace neuwerk::daemon
