// Reports the readiness, metrics, events and findings of this node, including those of all other components.
#pragma once

#include "controller/modes/raft/cluster_node.h"
#include "controller/diagnosis/tally.h"
#include "features/status/finding_collector.h"
#include "features/status/node_reports.h"
#include "features/status/traffic_routes.h"
#include "telemetry/traffic/traffic_decoder.h"

namespace neuwerk::daemon {

class Blocklist;
class Dns;
class FabricNode;
class LeaderlessNode;
class NamedSets;
class PollerWithProxy;

class Status final : public Component {
public:
	using Dependencies =
		Needs<PolicyComponent, ClusterNode, FabricNode, LeaderlessNode, Blocklist, Dns, NamedSets>;
	Status(Context &context, PolicyComponent &policy, ClusterNode &cluster, FabricNode &fabric,
	       LeaderlessNode &leaderless, Blocklist &blocklist, Dns &dns, NamedSets &sets);
	~Status() override;

	Result<> start(Phase phase) override;
	void drain() override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_metrics(MetricsPage &page) const override;
	void add_support_files(std::vector<SupportFile> &files) override;

	[[nodiscard]] NodeMonitor &monitor()
	{
		return monitor_;
	}
	[[nodiscard]] api::Reports &reports()
	{
		return reports_;
	}
	[[nodiscard]] const NamedSets &named_sets() const
	{
		return sets_;
	}
	[[nodiscard]] Tally &tally()
	{
		return tally_;
	}
	[[nodiscard]] TrafficRecorder &traffic()
	{
		return traffic_;
	}
	[[nodiscard]] observe::Observer *observer() // null before the phase `records`
	{
		return observer_.get();
	}
	// Returns the narrowest temporary block that covers an address of the packet.
	[[nodiscard]] std::optional<Restriction> block_of(const model::Packet &packet) const;
	// Replaces what the proxy adds to the reports on admission. Safe from every thread.
	void set_proxy_admission(v1::AdmissionStatus status);

private:
	[[nodiscard]] NodeMonitor::Dependencies monitor_dependencies();
	void open_findings();
	void subscribe();
	void read_live_events();
	void add_finding(const telemetry::DeniedQuery &denial);
	void add_answer(const telemetry::AnsweredQuery &query);
	void stream(const dataplane::TrafficEvent &event);
	void add_numbers(Numbers &numbers) const;
	[[nodiscard]] StorageHealth storage_health() const;

	Context &context_;
	PolicyComponent &policy_;
	ClusterNode &cluster_;
	FabricNode &fabric_;
	LeaderlessNode &leaderless_;
	Blocklist &blocklist_;
	Dns &dns_;
	const NamedSets &sets_;
	EventHub events_;
	Tally tally_;
	std::unique_ptr<observe::Observer> observer_;
	std::unique_ptr<PollerClient> poller_;
	std::unique_ptr<PollerWithProxy> with_proxy_;
	NodeMonitor monitor_;
	NodeReports reports_;
	TrafficRecorder traffic_;
	telemetry::TrafficDecoder decoder_;
	std::optional<FindingCollector> collector_;
	std::vector<std::unique_ptr<PollerClient>> backlog_readers_;
	telemetry::Subscriptions subscriptions_;
};

} // namespace neuwerk::daemon
