// Lets people log in to the console with single sign-on or a one-time link.
#pragma once

#include "controller/component/component.h"
#include "features/login/link_login.h"
#include "features/login/sso_login.h"

namespace neuwerk::daemon {

class ClusterNode;

class Login final : public Component {
public:
	using Dependencies = Needs<ClusterNode, Sessions, Users>;
	Login(Context &context, ClusterNode &cluster, Sessions &sessions, Users &users);

	[[nodiscard]] Result<> start(Phase phase) override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;

private:
	ClusterNode &cluster_;
	std::atomic<bool> has_store_ = false;
	LoginContext login_;
	LinkLogin links_;
	SsoLogin sso_;
};

} // namespace neuwerk::daemon
