// Shares this node's records with the other members of its fabric, without a leader.
#pragma once

#include "api/http/routes.h"
#include "controller/component/component.h"
#include "controller/modes/leaderless/records_status.h"

#include <atomic>

namespace neuwerk::daemon {

class ClusterNode;
class FabricNode;
class NamedSets;
class PolicyComponent;
class ReplicationThread;
struct Context;

class LeaderlessNode final : public Component {
public:
	using Dependencies = Needs<PolicyComponent, NamedSets, ClusterNode, FabricNode>;
	LeaderlessNode(Context &context, PolicyComponent &policy, NamedSets &sets, ClusterNode &cluster,
		       FabricNode &fabric);
	~LeaderlessNode() override;

	Result<> start(Phase phase) override;
	void drain() override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;
	void add_support_files(std::vector<SupportFile> &files) override;

	// Makes each route that writes records wait for the other members, and say how many have the write.
	void report_replication(api::Routes &routes) const;
	// Fails with conflict on a node that is not configured for a leaderless cluster. Safe from every
	// thread.
	[[nodiscard]] Result<RecordsStatus> status() const;
	// Stops counting a member that is down. `member` is its name, id or address. Safe from every thread.
	[[nodiscard]] Result<> forget(const std::string &author, const std::string &member);
	// The role decides whose policy stays when the nodes of a pair first meet. Safe from every thread.
	void set_pair_role(bool is_preferred, bool is_active)
	{
		role_.is_preferred = is_preferred;
		role_.is_active = is_active;
	}

private:
	enum class Mode : std::uint8_t { off, example_key, separate, joined };

	[[nodiscard]] Result<> open();
	[[nodiscard]] Result<> catch_up();
	[[nodiscard]] Result<> merge();
	[[nodiscard]] Result<leaderless::PolicyText> prepare_merge(const leaderless::Divergence &divergence);
	[[nodiscard]] Result<> acknowledge(const std::string &author);
	void await_members(const api::Call &call, api::Response &response) const;

	Context &context_;
	PolicyComponent &policy_;
	NamedSets &sets_;
	ClusterNode &cluster_;
	FabricNode &fabric_;
	PairRole role_;
	std::unique_ptr<ReplicationThread> replication_; // set before the mode leaves `off`
	std::atomic<Mode> mode_ = Mode::off;
};

} // namespace neuwerk::daemon
