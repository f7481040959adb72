// Provides the certificate and key with which this node signs the leaves of intercepted connections.
//
//   standalone node or cluster member   the active CA in the store
//   data plane                          a short-lived intermediate for its own key, signed by a control plane
#pragma once

#include "controller/component/context.h"

#include <memory>

namespace neuwerk::daemon {

class ClusterNode;
class DistributionNode;

// Both are empty if the node has no valid CA. They have the form of proxy::Settings.
struct SigningMaterial {
	std::string chain_pem, key_pem;
	bool operator==(const SigningMaterial &) const = default;
};

class InterceptionCa final : public Component {
public:
	using Dependencies = Needs<ClusterNode, DistributionNode>;
	InterceptionCa(Context &context, ClusterNode &cluster, DistributionNode &distribution);
	~InterceptionCa() override;

	Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(std::vector<api::Route> &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;

	// Safe from every thread. nullopt: the store is not open yet, so a running proxy should keep its CA.
	[[nodiscard]] std::optional<SigningMaterial> material() const;
	// Call it in a constructor. `changed` runs on the control thread once the material is known, and
	// after each change.
	void on_change(std::function<void(const SigningMaterial &)> changed);

private:
	class Worker;

	std::unique_ptr<Worker> worker_;
};

} // namespace neuwerk::daemon
