// Decides whether a start or a reload applies policy.file, and reports a file that is not applied.
//
// 1. An unchanged file never replaces a revision that came from elsewhere.
// 2. A reload applies an edited file.
// 3. A start applies an edited file only if the current revision came from it.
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
	[[nodiscard]] bool is_superseded(const std::string &file, const PolicyRecord &current) const;
	[[nodiscard]] bool keeps_revision(const PolicyConfig &fresh, const std::string &file);
	[[nodiscard]] bool was_applied_since_edit(const PolicyConfig &config, const std::string &file) const;
	void finish_reload();
	[[nodiscard]] Result<> report_kept_edit(const PolicyConfig &config, const std::string &file);
	[[nodiscard]] bool is_source_of(const PolicyRecord &current) const;
	[[nodiscard]] bool is_only_writer() const;
	[[nodiscard]] std::string digest_path() const;
	void remember(std::string digests);

	Context &context_;
	PolicyComponent &policy_;
	ClusterNode &cluster_;
	std::string digests_; // the content of policy-file.digest
	struct Reloaded {
		std::string file_digest;
		bool keeps_revision;
	};
	std::optional<Reloaded> reloaded_; // by the running reload
	std::string warning_;
	std::uint64_t compared_revision_ = 0;
	bool awaits_leader_ = false, is_comparing_ = false, has_kept_edit_ = false;
};

} // namespace neuwerk::daemon
