// Runs this node's role in policy distribution.
//
//   control plane   FleetRecords ─► Publisher ─► StreamListener    RolloutDriver acts on the leader
//   data plane      Subscription ─► PolicyController               EnrolledCertificate renews its certificate
#pragma once

#include "cluster/node/cluster_node.h"
#include "daemon/supervision/poller_client.h"

namespace neuwerk::daemon {

class ControlPlane;
class Subscription;

class DistributionNode final : public Component {
public:
	using Dependencies = Needs<PolicyComponent, ClusterNode>;
	DistributionNode(Context &context, PolicyComponent &policy, ClusterNode &cluster);
	~DistributionNode() override;

	Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;

private:
	void subscribe();
	void open_control_plane(Membership &membership);

	Context &context_;
	PolicyComponent &policy_;
	ClusterNode &cluster_;
	std::optional<PollerClient> poller_;          // on a data plane with data ports
	std::unique_ptr<ControlPlane> control_plane_; // on a cluster member
	std::unique_ptr<Subscription> subscription_;  // on a data plane
};

} // namespace neuwerk::daemon
