// Reports the readiness, metrics, events and findings of this node, including those of all other components.
#pragma once

#include "cluster/node/cluster_node.h"
#include "daemon/diagnosis/tally.h"
#include "status/finding_collector.h"
#include "status/node_reports.h"
#include "status/policy_queries.h"

namespace neuwerk::daemon {

class Dns;
class FabricNode;

class Status final : public Component {
public:
	using Dependencies = Needs<PolicyComponent, ClusterNode, FabricNode, Dns>;
	Status(Context &context, PolicyComponent &policy, ClusterNode &cluster, FabricNode &fabric, Dns &dns);
	~Status() override;

	Result<> start(Phase phase) override;
	void drain() override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_support_files(std::vector<SupportFile> &files) override;

	[[nodiscard]] NodeMonitor &monitor()
	{
		return monitor_;
	}
	[[nodiscard]] Tally &tally()
	{
		return tally_;
	}
	[[nodiscard]] api::PolicyQueries &policy_queries()
	{
		return queries_;
	}

private:
	[[nodiscard]] NodeMonitor::Dependencies monitor_dependencies();
	void open_findings();
	void on_event(v1::Event event, std::uint64_t count);
	void on_denied_query(const names::Denial &denial);
	void add_numbers(Numbers &numbers) const;
	[[nodiscard]] StorageHealth storage_health() const;

	Context &context_;
	PolicyComponent &policy_;
	ClusterNode &cluster_;
	FabricNode &fabric_;
	Dns &dns_;
	EventHub events_;
	Tally tally_;
	std::unique_ptr<observe::Observer> observer_;
	std::unique_ptr<PollerClient> poller_;
	NodeMonitor monitor_;
	NodeReports reports_;
	NodePolicyQueries queries_;
	std::optional<FindingCollector> collector_;
};

} // namespace neuwerk::daemon
