// Records who changed what, and who logged in or was refused.
#pragma once

#include "controller/component/context.h"
#include "features/changes/admin_requests.h"

namespace neuwerk::daemon {

class ChangeCopier;
class ChangeTable;
class ClusterNode;
class PolicyComponent;
class Users;

class Changes final : public Component {
public:
	using Dependencies = Needs<PolicyComponent, ClusterNode, Users>;

	Changes(Context &context, PolicyComponent &policy, ClusterNode &cluster, Users &users);
	~Changes() override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void record(const AdminRequest &ended, const ChangedObject &object); // from every thread

private:
	[[nodiscard]] std::string name_of(const std::string &id) const;
	void report(const Result<> &stored);
	[[nodiscard]] api::Response list(api::Services &services, const api::Call &call);

	Context &context_;
	ClusterNode &cluster_;
	Users &users_;
	const std::unique_ptr<ChangeTable> table_;
	std::atomic<bool> has_failed_ = false;
	std::unique_ptr<ChangeCopier> copier_; // in a Raft or leaderless cluster
};

} // namespace neuwerk::daemon
