// Runs a watcher for each Kubernetes scope of the policy.
//
// Every node with a store watches on its own, so a pod needs no Raft write and no leader. A data plane has no
// token, and gets the members from its control plane.
#pragma once

#include "controller/modes/raft/cluster_node.h"
#include "features/kubernetes/watcher.h"
#include "controller/sets/named/named_sets.h"

namespace neuwerk::daemon {

class Kubernetes final : public Component {
public:
	using Dependencies = Needs<ClusterNode, NamedSets>;
	static constexpr Duration tick_period = std::chrono::milliseconds(200);
	// A policy with a new scope waits this long for its members, so that their connections continue.
	static constexpr Duration first_list_timeout = std::chrono::seconds(3);
	static constexpr Duration unused_timeout = std::chrono::seconds(30);
	static constexpr std::size_t watcher_limit_count =
		3 * sets::scope_limit_count; // previous, active and next policy
	static constexpr std::int64_t token_warning_s = 7 * 86'400LL;

	Kubernetes(Context &context, ClusterNode &cluster, NamedSets &sets);

	Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;

private:
	struct Watched {
		std::shared_ptr<kubernetes::Watcher> watcher;
		Instant used;
	};
	void prepare(const std::set<sets::Scope> &scopes);
	std::shared_ptr<kubernetes::Watcher> use(const sets::Scope &scope); // under mutex_
	void publish(const std::string &name, sets::SharedList list);
	[[nodiscard]] Result<kubernetes::Credentials> credentials_of(const std::string &integration) const;
	void tick();
	[[nodiscard]] std::map<sets::Scope, kubernetes::WatchStatus> statuses() const;
	[[nodiscard]] std::string status_json() const;

	Context &context_;
	ClusterNode &cluster_;
	NamedSets &sets_;
	std::shared_ptr<state::Store::Watch> integration_watch_;
	std::atomic<bool> have_integrations_changed_ = false;
	mutable std::mutex mutex_; // for the members below
	bool is_running_ = false, has_ticked_ = false;
	std::shared_ptr<const policy::Resolved> seen_policy_; // from which active_scopes_ comes
	std::set<sets::Scope> active_scopes_, previous_scopes_;
	std::map<sets::Scope, Watched> watched_;
	std::vector<std::shared_ptr<kubernetes::Watcher>> stopping_;
};

} // namespace neuwerk::daemon
