// Tells every node the name, the drain and the common settings of each member, and warns where they differ.
//
// A Raft member stores its report as a record, so it is known while that member is down. In a fabric, a
// member sends its report to each other one whenever either has started or the report has changed.
#pragma once

#include "base/loop_thread.h"
#include "controller/component/context.h"
#include "controller/modes/fabric/direct_messages.h"
#include "features/member_reports/member_report.h"

#include <boost/json/fwd.hpp>

namespace neuwerk::api {
struct RemovedNode;
}

namespace neuwerk::state {
class Store;
}

namespace neuwerk::daemon {

class ClusterNode;
class Drain;
class FabricNode;
class PolicyComponent;

class Members final : public Component {
public:
	using Dependencies = Needs<PolicyComponent, ClusterNode, FabricNode, Drain>;
	Members(Context &context, PolicyComponent &policy, ClusterNode &cluster, FabricNode &fabric,
		Drain &drain);

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(std::vector<api::Route> &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;

private:
	using Process = std::pair<fabric::NodeId, std::uint32_t>; // with its generation
	struct Received {
		MemberReport report;
		Instant at;
	};
	struct View {
		std::map<std::string, MemberReport> reports; // by node UUID
		std::map<std::string, Instant> away_since;   // likewise, of Raft members
		std::set<std::string> present;               // the other members that are reachable
		std::string warning;
	};

	void read_settings(const Config &config);
	[[nodiscard]] MemberReport own_report() const;
	void refresh(); // on thread_, as are the next two
	void follow_raft(const std::string &own, View &view);
	void follow_fabrics(const std::string &own, View &view);
	[[nodiscard]] DirectMessages::Response on_report(fabric::NodeId from, const std::string &json);
	void describe(boost::json::object &info) const;
	[[nodiscard]] std::vector<api::RemovedNode> removed_nodes(const state::Store &store) const;

	Context &context_;
	PolicyComponent &policy_;
	ClusterNode &cluster_;
	FabricNode &fabric_;
	Drain &drain_;
	const std::uint64_t message_id_;

	mutable std::mutex mutex_; // for the members below
	MemberReport own_;
	std::string sent_;
	std::set<Process> addressed_, informed_; // of sent_
	std::map<fabric::NodeId, Received> received_;
	View view_;
	LoopThread thread_; // last: it uses the other members
};

} // namespace neuwerk::daemon
