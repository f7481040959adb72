// Loads an edited policy.file at the start if the current revision came from it, and otherwise reports it.
#pragma once

#include "controller/modes/raft/cluster_node.h"

namespace neuwerk::daemon {

// <state>/policy-file.digest records the file that this node last loaded, and the document that resulted.
// A member with an outdated file therefore never undoes what another member has loaded.
class PolicyFile final : public Component {
public:
	static constexpr Duration retry_period = std::chrono::seconds(2); // while the cluster has no leader

	using Dependencies = Needs<PolicyComponent, ClusterNode>;
	PolicyFile(Context &context, PolicyComponent &policy, ClusterNode &cluster);

	Result<> start(Phase phase) override;
	void add_checks(Checks &checks) const override;

private:
	// These run on the policy writer, with the lock of the control thread held.
	void compare(bool may_load);
	[[nodiscard]] Result<> load_if_edited(bool may_load);
	[[nodiscard]] bool is_superseded(const std::string &document, const PolicyRecord &current) const;
	[[nodiscard]] bool is_only_writer() const;

	Context &context_;
	PolicyComponent &policy_;
	ClusterNode &cluster_;
	std::string warning_;
	std::uint64_t compared_revision_ = 0;
	bool awaits_leader_ = false, is_comparing_ = false;
};

} // namespace neuwerk::daemon
