// Records who changed what, and who logged in or was refused.
#pragma once

#include "controller/component/context.h"
#include "features/changes/admin_requests.h"

namespace neuwerk::daemon {

class ChangeTable;
class PolicyComponent;
class Users;

class Changes final : public Component {
public:
	using Dependencies = Needs<PolicyComponent, Users>;

	Changes(Context &context, PolicyComponent &policy, Users &users);
	~Changes() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void record(const AdminRequest &ended); // from every thread

private:
	void report(const Result<> &stored);
	[[nodiscard]] api::Response list(api::Services &services, const api::Call &call);

	Context &context_;
	Users &users_;
	const std::unique_ptr<ChangeTable> table_;
	std::atomic<bool> has_failed_ = false;
};

} // namespace neuwerk::daemon
