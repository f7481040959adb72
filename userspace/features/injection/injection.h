// Provides the secrets that the injection rules of the policy can use.
//
// A standalone node or a cluster member uses the stored secrets that have hosts. A data plane uses those that
// its parent has sent, or else those in its cache.
#pragma once

#include "base/loop_thread.h"
#include "controller/component/context.h"
#include "policy/model/policy.h"

#include <atomic>
#include <memory>
#include <mutex>

namespace neuwerk::v1 {
class InjectedSecrets;
}

namespace neuwerk::daemon {

class ClusterNode;
class DistributionNode;
class Publisher;

class InjectedSecrets final : public Component {
public:
	using Dependencies = Needs<ClusterNode, DistributionNode>;
	InjectedSecrets(Context &context, ClusterNode &cluster, DistributionNode &distribution);
	~InjectedSecrets() override;

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(std::vector<api::Route> &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	[[nodiscard]] Result<> swap_policy(const PolicySwap &swap,
					   const std::function<Result<>()> &activate) override;

	// Call it in a constructor. `changed` runs on the control thread once the secrets are known, and
	// after each change.
	void on_change(std::function<void(const v1::InjectedSecrets &)> changed);
	// Names each active rule that lacks its secret. Safe from every thread.
	[[nodiscard]] std::vector<std::string> problems() const;
	[[nodiscard]] std::vector<std::string>
	problems(std::vector<model::InjectionRule> rules) const; // of a draft

private:
	void follow_store();
	void load_cache();
	void follow_parent();
	void publish(const v1::InjectedSecrets &secrets);
	void set_fault(const Result<> &outcome);

	Context &context_;
	ClusterNode &cluster_;
	DistributionNode &distribution_;
	std::vector<std::function<void(const v1::InjectedSecrets &)>> listeners_;
	std::atomic<Publisher *> publisher_ = nullptr;
	std::atomic<bool> follows_store_ = false;
	std::shared_ptr<void> watch_;

	// These belong to the thread.
	std::shared_ptr<const v1::InjectedSecrets> received_;
	Instant save_due_ = Instant::max();

	mutable std::mutex mutex_;                           // for the next three
	std::shared_ptr<const v1::InjectedSecrets> secrets_; // null: not known yet
	std::vector<model::InjectionRule> rules_;
	std::string fault_;

	LoopThread thread_; // last: it uses the rest
};

} // namespace neuwerk::daemon
